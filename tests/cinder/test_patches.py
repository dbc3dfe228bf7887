"""The mechanism and the switch of the run-time patches. tests/e2e/cinder/test_guards.py runs them on real code."""

import hashlib
import json
import sys
from types import ModuleType

import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from tests.keystone.folders import CASES, plain

from moorage.cinder import SYSTEM
from moorage.cinder.scripts.patches import memory_guards
from moorage.cinder.scripts.patches.patching import Mismatch, add, uses, wrap
from moorage.cinder.service.config.conf import config_files
from moorage.cinder.types.service import KIND
from moorage.render.ini import read_ini
from moorage.runtime.manifests.offline import lint


@pytest.fixture
def driver(monkeypatch):
    class Driver:
        def copy(self, source, size=1):
            return source, size

        def extend(self):
            return self.resize()

    module = ModuleType("image")
    module.Driver = Driver
    monkeypatch.setitem(sys.modules, "image", module)
    return Driver()


def doubled(copy, driver, source, size):
    return copy(driver, source, 2 * size)


def test_wrappers_stack_and_take_keywords(driver):
    wrap("image:Driver.copy", doubled)()
    wrap("image:Driver.copy", doubled)()

    assert driver.copy("a", size=3) == ("a", 12)


def test_added_name_is_called(driver):
    add("image:Driver.resize", lambda _: "ours", called_by="image:Driver.extend")()

    assert driver.extend() == "ours"


MISMATCHES = {
    "moved module": wrap("image.moved:Driver.copy", doubled),
    "renamed method": wrap("image:Driver.clone", doubled),
    "new argument": wrap("image:Driver.copy", lambda copy, driver, source: None),
    "removed argument": wrap("image:Driver.copy", lambda copy, driver, source, size, name, *args: None),
    "reordered arguments": wrap("image:Driver.copy", lambda copy, driver, size, *args: None),
    "name that nobody calls": add("image:Driver.grow", print, called_by="image:Driver.extend"),
    "renamed helper": uses("image:Driver.copy", "image:Driver.clone"),
}


@pytest.mark.parametrize("name", MISMATCHES)
def test_mismatch_names_its_target_and_changes_nothing(driver, name):
    before = dict(vars(type(driver)))

    with pytest.raises(Mismatch, match=r":Driver\.\w+"):
        MISMATCHES[name]()

    assert vars(type(driver)) == before


def cinder_without(*patches):
    cinder = plain(CASES / "cinder-service" / "admission" / "00-minimal" / "given.yaml")["object"]
    return cinder | {"spec": cinder["spec"] | {"disabledPatches": list(patches)}}


@pytest.mark.parametrize(
    ("name", "severities"), [("free-clone-sources", []), ("never-shrink", ["warning"]), ("never-shrnk", ["error"])]
)
def test_disabled_patch_is_validated(name, severities):
    findings = lint([("", 1, cinder_without(name))], [], SYSTEM.admissions).findings

    assert [item.severity for item in findings if item.message.startswith("spec.disabledPatches[0]")] == severities


def test_disabled_patches_reach_the_configuration():
    text = config_files(KIND.parse(cinder_without("whole-moves", "audit-facts")), None)["cinder.conf"].decode()

    assert read_ini(text)["moorage"] == {"disabled_patches": "audit-facts,whole-moves"}


@given(name=st.text(), count=st.integers(1, 50))
@example(name='"sha256s": []', count=1)
@example(name=f'\n"{"a" * 64}",\n', count=1)
def test_spooled_checksums_have_cinders_format(tmp_path_factory, name, count):
    checksums = [hashlib.sha256(bytes(number)).hexdigest() for number in range(count)]
    fields = {"backup_name": name, "sha256s": checksums, "version": "1.0.0"}
    path = tmp_path_factory.getbasetemp() / "sha256file"
    spool = memory_guards.Spool()
    spool.extend(checksums)

    path.write_text(json.dumps(fields | {"sha256s": []}, indent=2))
    memory_guards.insert_checksums(path, spool)
    assert path.read_text() == json.dumps(fields, indent=2)

    for indent in (2, None):
        path.write_text(json.dumps(fields, indent=indent))
        read = memory_guards.read_checksums(path)
        assert read | {"sha256s": [read["sha256s"][index] for index in range(count)]} == fields
