"""Compares the rows that an engine returned with the expected ones."""

import json
import operator
from dataclasses import dataclass
from datetime import date
from typing import Any
from uuid import UUID

from readers import Row


@dataclass
class JSONText:
    """Matches any JSON text of a value."""

    value: object


@dataclass
class Containing:
    """Matches a string that contains the text."""

    text: str


def same(got: Any, want: Any, path: str) -> None:
    """Compares types and values. A field that `want` lacks must be null, as the columns of other schema versions are."""
    if isinstance(want, dict) and isinstance(got, dict):
        assert want.keys() <= got.keys(), f"{path}: want the fields {want.keys() - got.keys()}, got {list(got)}"
        for name in got:
            same(got[name], want.get(name), f"{path}.{name}")
    elif isinstance(want, list) and isinstance(got, list) and len(got) == len(want):
        for i, item in enumerate(got):
            same(item, want[i], f"{path}[{i}]")
    else:
        assert equal(got, want), f"{path}: got {got!r}, want {want!r}"


def equal(got: Any, want: Any) -> bool:
    match want:
        case JSONText(value):
            return isinstance(got, str) and json.loads(got) == value
        case Containing(text):
            return isinstance(got, str) and text in got
        case UUID():  # a string in DuckDB's and Spark's results
            return str(got) == str(want)
        case float():  # NaN equals itself, and -0.0 differs from 0.0
            return repr(got) == repr(want)
    return type(got) is type(want) and got == want


position = operator.itemgetter("kafka_partition", "kafka_offset")


def same_rows(got: list[Row], want: list[Row], what: str) -> None:
    have, wanted = {position(row): row for row in got}, {position(row): row for row in want}
    missing, extra = sorted(wanted.keys() - have.keys()), sorted(have.keys() - wanted.keys())
    assert len(got) == len(want) and not missing and not extra, (
        f"{what}: got {len(got)} rows, want {len(want)}; {len(got) - len(have)} duplicates, missing {missing[:5]}, unexpected {extra[:5]}")
    for at, row in wanted.items():
        same(have[at], row, f"{what}: row {at}")


OPERATORS = {"=": operator.eq, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


@dataclass
class Filter:
    """A predicate that all engines parse. They skip files by its column's bounds and null counts, so wrong ones lose rows."""

    column: str
    comparison: str
    value: Any = None

    def sql(self) -> str:
        match self.value:
            case None:
                literal = ""
            case date():
                literal = f"'{self.value.isoformat()}'"
            case str():
                literal = f"'{self.value}'"
            case _:
                literal = str(self.value)
        return f"{self.column} {self.comparison} {literal}".strip()

    def accepts(self, row: Any) -> bool:
        for name in self.column.split("."):
            row = None if row is None else row.get(name)
        if self.value is None:
            return {"IS NULL": row is None, "IS NOT NULL": row is not None}[self.comparison]
        return row is not None and OPERATORS[self.comparison](row, self.value)
