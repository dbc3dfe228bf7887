"""Run mutmut with the faults that a guard can have. Its own operators neither drop a check nor spare a message."""

from collections.abc import Iterator

import libcst as cst
from mutmut.__main__ import cli
from mutmut.mutation import mutators

LEFT_OUT = {
    # A value that is replaced by None nearly always raises an exception, so these would only flatter the score.
    "assignment",
    "argument.removal",
    # `change_identifier` replaces these, because tests do not assert on whole sentences.
    "string.wrap",
    "string.lower",
    "string.upper",
}


def drop_operand(node: cst.BooleanOperation) -> Iterator[cst.BaseExpression]:
    """`a and b` becomes `a`, and then `b`."""
    for kept in (node.left, node.right):
        yield kept.with_changes(lpar=[*node.lpar, *kept.lpar], rpar=[*kept.rpar, *node.rpar])


def skip_branch(node: cst.If) -> Iterator[cst.If]:
    """An `if` never applies. Its test is still evaluated, because it may bind a name."""
    test = node.test.with_changes(lpar=[cst.LeftParen()], rpar=[cst.RightParen()])
    yield node.with_changes(test=cst.BooleanOperation(test, cst.And(), cst.Name("False")))


def drop_filter(node: cst.CompFor) -> Iterator[cst.CompFor]:
    """A comprehension loses its `if`."""
    if node.ifs:
        yield node.with_changes(ifs=[])


def drop_call(node: cst.Expr) -> Iterator[cst.Pass]:
    """A statement that only calls a function is deleted."""
    if isinstance(node.value, cst.Call | cst.Await):
        yield cst.Pass()


def change_identifier(node: cst.SimpleString) -> Iterator[cst.BaseString]:
    """A key, reason or other single word is misspelt."""
    if node.raw_value.isidentifier():
        yield from mutators.operator_string_wrap(node)


ADDED = {
    cst.BooleanOperation: drop_operand,
    cst.If: skip_branch,
    cst.CompFor: drop_filter,
    cst.Expr: drop_call,
    cst.SimpleString: change_identifier,
}

if __name__ == "__main__":
    kept = [row for row in mutators.mutation_operators if row[1] not in LEFT_OUT]
    mutators.mutation_operators[:] = [*kept, *((kind, operator.__name__, operator) for kind, operator in ADDED.items())]
    cli()
