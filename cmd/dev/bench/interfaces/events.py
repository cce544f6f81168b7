"""A shape of records for interfaces.py: events of about 2 KB, with nested records, lists and optional fields."""

import random
from typing import Any

COUNT = 100_000
WORDS = ["order", "größe", "parcel", "a \"quoted\" word", "delivery", "return", "gift", "express"]


def avro_record(name: str, /, **fields: Any) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": n, "type": t} for n, t in fields.items()]}


def json_object(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "required": list(properties), "properties": properties}


TEXT, INTEGER, NUMBER = {"type": "string"}, {"type": "integer"}, {"type": "number"}

AVRO = avro_record(
    "Event", id="int", note=["null", "string"], total="double",
    customer=avro_record("Customer", name="string", address=avro_record("Address", street="string", city="string")),
    items={"type": "array", "items": avro_record(
        "Item", sku="string", title="string", quantity="int", price="double", tags={"type": "array", "items": "string"})})
PROTOBUF = """syntax = "proto3";
message Event { int32 id = 1; optional string note = 2; double total = 3; Customer customer = 4; repeated Item items = 5; }
message Customer { string name = 1; Address address = 2; }
message Address { string street = 1; string city = 2; }
message Item { string sku = 1; string title = 2; int32 quantity = 3; double price = 4; repeated string tags = 5; }
"""
MESSAGE = "Event"
JSON_SCHEMA = json_object(
    id=INTEGER, note={"type": ["null", "string"]}, total=NUMBER,
    customer=json_object(name=TEXT, address=json_object(street=TEXT, city=TEXT)),
    items={"type": "array", "items": json_object(
        sku=TEXT, title=TEXT, quantity=INTEGER, price=NUMBER, tags={"type": "array", "items": TEXT})})
FILTER = "value.items.exists(i, i.price > 99)"
JQ = "select(any(.items[]; .price > 99))"


def record(rng: random.Random, i: int) -> dict[str, Any]:
    def words(count: int) -> str:
        return " ".join(rng.choices(WORDS, k=count))

    def price() -> float:
        return (10 * rng.randrange(10_000) + 1) / 1000  # never whole, which the formats print differently

    items = [{"sku": f"sku-{rng.randrange(10_000)}", "title": words(6), "quantity": rng.randrange(1, 10), "price": price(),
              "tags": rng.choices(WORDS, k=3)} for _ in range(12)]
    return {"id": i + 1, "note": words(8) if i % 2 else None, "total": price(),
            "customer": {"name": words(2), "address": {"street": words(3), "city": words(1)}}, "items": items}


def matches(value: dict[str, Any]) -> bool:
    return any(item["price"] > 99 for item in value["items"])
