"""How resource models parse, compare and serialize."""

from typing import Annotated, Any, ClassVar, Literal

import pytest
from pydantic import Field, ValidationError

from moorage.schema.crd.generate import schema_of
from moorage.schema.model import Model


class Spare(Model):
    length: int


class Rope(Model):
    made_of: Literal["hemp", "steel"] = "hemp"
    length: int
    knots: tuple[Annotated[str, "a mark"], ...] = ()
    tags: dict[str, str] = Field(default_factory=dict)
    spare: Spare | None = None
    longest: ClassVar[int] = 9


class TarredRope(Rope):
    length: int = 5
    tar_grade: int | str | None = None


class Label(Model):
    unknown = "forbid"
    first_line: str


class Open(Model):
    unknown = "allow"
    name: str = ""


def test_wire_form_round_trips() -> None:
    """Fields that were not given are not written."""
    rope = Rope.model_validate({"madeOf": "steel", "length": 3, "knots": ["bowline"], "other": 1})
    assert (rope.made_of, rope.length, rope.knots, rope.tags, rope.longest) == ("steel", 3, ("bowline",), {}, 9)
    assert rope.to_wire() == {"madeOf": "steel", "length": 3, "knots": ["bowline"]}
    assert rope.model_fields_set == {"made_of", "length", "knots"}


@pytest.mark.parametrize(
    ("wire", "place"),
    [
        ({}, ("length",)),
        ({"length": "long"}, ("length",)),
        ({"length": 1, "madeOf": "silk"}, ("madeOf",)),
        ({"length": 1, "knots": ["reef", 2]}, ("knots", 1)),
    ],
)
def test_invalid_value_is_refused_with_its_wire_path(wire: Any, place: tuple[Any, ...]) -> None:
    with pytest.raises(ValidationError) as refused:
        Rope.model_validate(wire)
    assert refused.value.errors()[0]["loc"] == place


def test_constructor_validates() -> None:
    assert Rope(length=1, made_of="steel").made_of == "steel"
    with pytest.raises(ValidationError):
        Rope(length=1, made_of="silk")  # type: ignore[arg-type]


def test_subclass_inherits_and_overrides_fields() -> None:
    assert [*TarredRope.model_fields] == ["made_of", "length", "knots", "tags", "spare", "tar_grade"]
    assert TarredRope(tar_grade="A").length == 5
    assert Rope.model_fields["length"].is_required()


def test_unknown_fields_are_kept_or_refused_by_class() -> None:
    assert Open.model_validate({"name": "a", "more": [1]}).to_wire() == {"name": "a", "more": [1]}
    with pytest.raises(ValidationError):
        Label.model_validate({"first_line": "x", "second_line": "y"})


def test_equality_ignores_whether_a_default_was_given() -> None:
    assert Label(first_line="x") == Label(first_line="x")
    assert hash(Label(first_line="x")) == hash(Label(first_line="x"))
    assert Rope(length=1) == Rope(length=1, made_of="hemp")
    assert Rope(length=1) != Rope(length=2)
    assert repr(Label(first_line="x")) == "Label(first_line='x')"


def test_copy_leaves_the_original_unchanged() -> None:
    first = Rope(length=1)
    assert first.model_copy(update={"spare": Spare(length=2)}).to_wire() == {"length": 1, "spare": {"length": 2}}
    assert first.to_wire() == {"length": 1}
    with pytest.raises(AttributeError, match="frozen"):
        del first.length


def test_mutable_default_is_not_shared() -> None:
    assert Rope(length=1).tags is not Rope(length=1).tags


def test_unsupported_type_fails_schema_generation() -> None:

    class Odd(Model):
        what: set[str]

    with pytest.raises(TypeError, match=r"set\[str\]"):
        schema_of(Odd)
