"""The option types of the catalogs against oslo.config's own parsers."""

import json
from importlib.resources import files

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from oslo_config import types

from moorage.openstack.config.option_types import OptionType, OptionTypes
from moorage.render.ini import read_ini, render_ini

KEYSTONE, CINDER = "moorage.keystone.service", "moorage.cinder"
VALUES = (
    "", " ", "0", "1", "-1", " 5 ", "+5", "1_000", "007", "65536", "1.5", ".5", "1e3", "nan", "4M", "0x10", "true", "TRUE",
    " true", "off", "y", "maybe", "auto", '"4"', "a,b", "1,2,", "1,x", "[a,b]", "[]", "a:b", "a:b,c:d", "a,b:c", "a:b,c",
    "a:[b,c]", "10.0.0.1", "::1", "10.0.0.1,::1", "host.example.org", "host name", "https://example.org/v3", "ftp://a",
    "file:///tmp", "https://",
)  # fmt: skip
APPROXIMATED = ("dict", "host", "uri")


def forms():
    found = {
        json.dumps(form, sort_keys=True)
        for package in (KEYSTONE, CINDER)
        for release in json.loads(files(package).joinpath("option_types.json").read_text()).values()
        for section in release.values()
        for option in section.values()
        for form in option
    }
    return [OptionType.parse(json.loads(text)) for text in sorted(found)]


FORMS = forms()


def parser(form):
    item, choices = form.item and parser(form.item), form.choices or None
    return {
        "boolean": types.Boolean,
        "integer": lambda: types.Integer(form.min, form.max, choices=choices),
        "number": lambda: types.Float(form.min, form.max),
        "text": lambda: types.String(choices, False, form.pattern or None, form.ignore_case, form.max),
        "list": lambda: types.List(item, form.bounds),
        "dict": lambda: types.Dict(item, form.bounds),
        "uri": lambda: types.URI(schemes=choices),
        "ip": types.IPAddress,
        "host": types.HostAddress,
    }[form.kind]()


def disagrees(form, value):
    try:
        parser(form)(value)
    except ValueError:
        return form.accepts(value) and form.kind not in APPROXIMATED
    return not form.accepts(value)


def test_every_type_agrees_with_oslo_config():
    pairs = [(form, value) for form in FORMS for value in (*VALUES, *map(str, (*form.choices, form.min, form.max)))]
    assert [pair for pair in pairs if disagrees(*pair)] == []


@settings(max_examples=150, deadline=None)
@given(st.lists(st.sampled_from([*"019.-+_ ,:[]/@ae", "true", "http://", "::"]), max_size=7).map("".join))
def test_random_values_agree_with_oslo_config(value):
    assert [form for form in FORMS if disagrees(form, value)] == []


@pytest.mark.parametrize(
    ("major", "key", "value", "certain"),
    [
        (30, "password_hash_algorithm", "new", True),
        (99, "password_hash_algorithm", "new", False),
        (None, "caching", "x", True),
    ],
)
def test_an_unknown_release_may_allow_more_choices(major, key, value, certain):
    assert OptionTypes(KEYSTONE, major).fault("identity", key, value).certain is certain


@given(st.text(st.sampled_from(" \"'$\\=a[]#"), max_size=8))
def test_rendered_values_are_read_back(value):
    assert read_ini(render_ini({"one": {"key": value}})) == {"one": {"key": value}}
