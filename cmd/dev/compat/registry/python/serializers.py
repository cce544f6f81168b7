"""Checks confluent-kafka-python's serializers and its registry client. registry.go describes the arguments and the checks."""

import json
import os
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import confluent_kafka
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    header_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import (
    ProtobufDeserializer,
    ProtobufSerializer,
)
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

BROKERS, PREFIX, REFERENCE = sys.argv[1:4]
URLS = os.environ["COMPAT_URLS"].split(",")
USER = os.environ.get("COMPAT_USER", "")
HERE = Path(__file__).parent
PER_VERSION = 10

Value = dict[str, Any]
Encode = Callable[[Value, SerializationContext], bytes]
Decode = Callable[[bytes, SerializationContext], Value]


def orders(first: int, last: int) -> list[Value]:
    """The orders of registry_orders.go."""
    return [{"id": n, "item": f"Käse №{n}", "price": {"currency": "EUR", "cents": 100 * n + 99}} | ({"note": f"note {n}"} if n > PER_VERSION else {})
            for n in range(first, last + 1)]


def same(got: object, want: object) -> None:
    if got != want:
        raise AssertionError(f"got {got}, want {want}")


@contextmanager
def refused(status: int) -> Iterator[None]:
    try:
        yield
    except SchemaRegistryError as error:
        if error.http_status_code != status:
            raise
    else:
        raise AssertionError(f"got no error, want status {status}")


def registry(broker: int, user: str = USER) -> Any:
    """A client with an empty cache."""
    config = {"url": URLS[broker]}
    if user:
        config |= {"basic.auth.user.info": f"{user}:{os.environ['COMPAT_PASSWORD']}", "ssl.ca.location": os.environ["COMPAT_AUTHORITY"]}
    return SchemaRegistryClient(config)


def kafka() -> dict[str, Any]:
    if not USER:
        return {"bootstrap.servers": BROKERS}
    return {"bootstrap.servers": BROKERS, "security.protocol": "SASL_SSL", "sasl.mechanism": os.environ["COMPAT_MECHANISM"], "sasl.username": USER,
            "sasl.password": os.environ["COMPAT_PASSWORD"], "ssl.ca.location": os.environ["COMPAT_AUTHORITY"]}


PRODUCER = Producer(kafka())


def send(topic: str, value: bytes, headers: Any = None) -> int | None:
    """Produces one record, and returns its error code."""
    codes: list[int | None] = []
    PRODUCER.produce(topic, value, headers=headers, on_delivery=lambda error, _: codes.append(error.code() if error else None))
    same(PRODUCER.flush(60), 0)
    return codes[0]


def produce(topic: str, encode: Encode, values: list[Value]) -> None:
    for value in values:
        context = SerializationContext(topic, MessageField.VALUE, [])
        same(send(topic, encode(value, context), context.headers), None)


def consume(topic: str, decode: Decode, count: int) -> list[Value]:
    consumer = Consumer(kafka() | {"group.id": PREFIX})
    consumer.assign([TopicPartition(topic, 0, 0)])
    values: list[Value] = []
    deadline = time.monotonic() + 60
    try:
        while len(values) < count and time.monotonic() < deadline:
            message = consumer.poll(1)
            if message is not None:
                same(message.error(), None)
                values.append(decode(message.value() or b"", SerializationContext(topic, MessageField.VALUE, message.headers())))
    finally:
        consumer.close()
    return values


def avro_encoder(client: Any, version: str, config: dict[str, Any] | None = None) -> Encode:
    serializer: Any = AvroSerializer(client, (HERE / f"order-{version}.avsc").read_text(), conf=config)
    return serializer


def avro_decoder(client: Any) -> Decode:
    deserializer: Any = AvroDeserializer(client)
    return deserializer


def message_class(file: str, name: str) -> Any:
    """A message of the descriptors that protoc wrote at installation."""
    descriptors = descriptor_pb2.FileDescriptorSet.FromString((HERE / f"{file}.pb").read_bytes())
    return message_factory.GetMessages(descriptors.file)[name]


def message_encoder(client: Any, message: Any) -> Encode:
    serializer: Any = ProtobufSerializer(message, client)
    return lambda value, context: serializer(json_format.ParseDict(value, message()), context)


def message_decoder(client: Any, message: Any) -> Decode:
    deserializer: Any = ProtobufDeserializer(message, schema_registry_client=client)
    return lambda data, context: json_format.MessageToDict(deserializer(data, context))


def protobuf_encoder(client: Any, version: str) -> Encode:
    return message_encoder(client, message_class(f"order-{version}", "shop.Order"))


def protobuf_decoder(client: Any) -> Decode:
    return message_decoder(client, message_class("order-2", "shop.Order"))


def json_encoder(client: Any, version: str) -> Encode:
    client.register_schema("money.json", Schema((HERE / "money.json").read_text(), "JSON"))
    schema = Schema((HERE / f"order-{version}.json").read_text(), "JSON", [SchemaReference("money.json", "money.json", 1)])
    serializer: Any = JSONSerializer(schema, client)
    return serializer


def json_decoder(client: Any) -> Decode:
    deserializer: Any = JSONDeserializer(None, schema_registry_client=client)
    return deserializer


@dataclass
class Format:
    name: str
    suffix: str
    encoder: Callable[[Any, str], Encode]
    decoder: Callable[[Any], Decode]


FORMATS = [Format("Avro", "avro", avro_encoder, avro_decoder), Format("Protobuf", "protobuf", protobuf_encoder, protobuf_decoder),
           Format("JSON Schema", "json", json_encoder, json_decoder)]


def round_trip(f: Format) -> None:
    topic, values = f"{PREFIX}-{f.suffix}", orders(1, PER_VERSION)
    produce(topic, f.encoder(registry(0), "1"), values)
    same(consume(topic, f.decoder(registry(-1)), len(values)), values)


def evolution(f: Format) -> None:
    topic = f"{PREFIX}-{f.suffix}"
    produce(topic, f.encoder(registry(-1), "2"), orders(PER_VERSION + 1, 2 * PER_VERSION))
    incompatible = f.encoder(registry(0), "incompatible")
    with refused(409):
        incompatible(orders(1, 1)[0] | {"item": 1}, SerializationContext(topic, MessageField.VALUE))
    same(registry(0).get_versions(f"{topic}-value"), [1, 2])
    same(consume(topic, f.decoder(registry(0)), 2 * PER_VERSION), orders(1, 2 * PER_VERSION))


def read_reference(f: Format) -> None:
    same(consume(f"{REFERENCE}-{f.suffix}", f.decoder(registry(-1)), 2 * PER_VERSION), orders(1, 2 * PER_VERSION))


def validation() -> None:
    topic = f"{PREFIX}-avro"
    valid = avro_encoder(registry(0), "1")(orders(1, 1)[0], SerializationContext(topic, MessageField.VALUE))
    foreign = json_encoder(registry(0), "1")(orders(1, 1)[0], SerializationContext(f"{PREFIX}-json", MessageField.VALUE))
    same([send(topic, value) for value in (b"no schema", foreign, valid[:-1])], [KafkaError.INVALID_RECORD] * 3)


def nested_message() -> None:
    topic, parcel = f"{PREFIX}-nested", message_class("shipment", "shop.Shipment").Parcel
    values = [{"size": "LARGE", "sent": "2026-01-02T03:04:05Z", "fees": {"toll": {"currency": "EUR", "cents": 5}}, "grams": "-7", "carrier": {"name": "post"}}]
    produce(topic, message_encoder(registry(0), parcel), values)
    same(consume(topic, message_decoder(registry(-1), parcel), 1), values)


def guid_in_header() -> None:
    topic, values = f"{PREFIX}-header", orders(1, 2)
    produce(topic, avro_encoder(registry(0), "1", {"schema.id.serializer": header_schema_id_serializer}), values[:1])
    produce(topic, avro_encoder(registry(-1), "1", {"schema.id.serializer": header_schema_id_serializer, "auto.register.schemas": False}), values[1:])
    same(consume(topic, avro_decoder(registry(-1)), 2), values)


def administration() -> None:
    subject, first, last = f"{PREFIX}-administered", registry(0), registry(-1)
    one, two, incompatible = (Schema((HERE / f"order-{v}.avsc").read_text(), "AVRO") for v in ("1", "2", "incompatible"))
    schema_id = first.register_schema(subject, one)
    found = last.lookup_schema(subject, one)
    same((found.schema_id, found.version, json.loads(found.schema.schema_str)), (schema_id, 1, json.loads(one.schema_str or "")))
    same([last.test_compatibility(subject, s) for s in (two, incompatible)], [True, False])
    first.set_compatibility(subject, "NONE")
    same(last.get_compatibility(subject), "NONE")
    last.register_schema(subject, incompatible)
    same(first.update_mode(subject, "READONLY"), "READONLY")
    with refused(422):
        last.register_schema(subject, two)
    first.delete_mode(subject)
    same(last.delete_version(subject, 2), 2)
    same(first.get_latest_version(subject).version, 1)
    same(first.delete_subject(subject), [1])
    same((subject in last.get_subjects(), subject in last.get_subjects(deleted=True)), (False, True))
    same(last.delete_subject(subject, permanent=True), [1, 2])


def permissions() -> None:
    user = os.environ["COMPAT_APPLICATION"]
    topic, values = f"{PREFIX}-application", orders(1, 1)
    produce(topic, avro_encoder(registry(0, user), "1"), values)
    same(consume(topic, avro_decoder(registry(-1, user)), 1), values)
    for f in FORMATS:
        same(consume(f"{PREFIX}-{f.suffix}", f.decoder(registry(-1, user)), 1), values)
    with refused(403):
        produce(f"{REFERENCE}-avro", avro_encoder(registry(0, user), "1"), values)
    with refused(401):
        registry(0, "stranger").get_subjects()


def check(name: str, run: Callable[[], None]) -> None:
    try:
        run()
    except Exception as error:  # noqa: BLE001 - any exception fails the check
        print("FAIL", "schema registry", name, " ".join(repr(error).split())[:1000], sep="\t", flush=True)
    else:
        print("ok", "schema registry", name, "", sep="\t", flush=True)


def main() -> None:
    print("version", confluent_kafka.version(), sep="\t")
    for f in FORMATS:
        check(f.name, partial(round_trip, f))
        check(f"{f.name}, evolution", partial(evolution, f))
        check(f"{f.name}, from franz-go", partial(read_reference, f))
    check("validation", validation)
    check("administration", administration)
    check("nested message", nested_message)
    check("GUID in a header", guid_in_header)
    if USER:
        check("permissions", permissions)


if __name__ == "__main__":
    main()
