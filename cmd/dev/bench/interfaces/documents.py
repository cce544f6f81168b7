"""A shape of records for interfaces.py: documents of about 100 KB, with nested sections and optional fields."""

import random
from typing import Any

COUNT = 1_500
WORDS = ["log", "größe", "offset", "a \"quoted\" word", "partition", "line\nbreak", "replica", "漢字"]

AVRO = {"type": "record", "name": "Section", "fields": [
    {"name": "id", "type": "int"}, {"name": "text", "type": ["null", "string"], "default": None},
    {"name": "score", "type": ["null", "double"], "default": None},
    {"name": "children", "type": ["null", {"type": "array", "items": "Section"}], "default": None}]}
PROTOBUF = """syntax = "proto3";
message Section { int32 id = 1; optional string text = 2; optional double score = 3; repeated Section children = 4; }
"""
MESSAGE = "Section"
JSON_SCHEMA = {"type": "object", "required": ["id"], "properties": {
    "id": {"type": "integer"}, "text": {"type": ["null", "string"]},
    "score": {"oneOf": [{"type": "null"}, {"type": "number"}]}, "children": {"type": "array", "items": {"$ref": "#"}}}}
FILTER = "value.score > 0.9"
JQ = "select(.score > 0.9)"


def record(rng: random.Random, i: int, depth: int = 8) -> dict[str, Any]:
    section = {"id": i + 1, "text": " ".join(rng.choices(WORDS, k=16)), "score": rng.randrange(1, 1000) / 1000}
    if depth:
        section["children"] = [record(rng, child, depth - 1) for child in range(2)]
    return section


def matches(value: dict[str, Any]) -> bool:
    return value["score"] > 0.9
