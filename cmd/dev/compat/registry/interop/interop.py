"""Runs Confluent's Python serializers on the jobs of registry_interop.go."""

import base64
import json
import sys
from pathlib import Path
from typing import Any

from confluent_kafka.schema_registry import (
    SchemaRegistryClient,
    header_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import (
    ProtobufDeserializer,
    ProtobufSerializer,
)
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

FILES = descriptor_pb2.FileDescriptorSet.FromString(Path("event.pb").read_bytes()).file
EVENT = message_factory.GetMessages(FILES)["shop.Event"].DESCRIPTOR
PLACED = message_factory.GetMessageClass(EVENT.nested_types_by_name["Placed"])


def write(job: dict[str, Any], client: Any) -> None:
    config: dict[str, Any] = {"schema.id.serializer": header_schema_id_serializer} if job["InHeader"] else {}
    latest = config | {"auto.register.schemas": False, "use.latest.version": True}
    context = SerializationContext(job["Topic"], MessageField.VALUE, [])
    if job["Format"] == "AVRO":
        data = AvroSerializer(client, conf=latest)(job["Value"], context)
    elif job["Format"] == "JSON":
        data = JSONSerializer(None, client, conf=latest)(job["Value"], context)
    else:
        data = ProtobufSerializer(PLACED, client, config)(json_format.ParseDict(job["Value"], PLACED()), context)
    job["Data"] = base64.b64encode(data).decode()
    for _, header in context.headers:
        job["Header"] = base64.b64encode(header).decode()


def read(job: dict[str, Any], client: Any) -> None:
    headers = [("__value_schema_id", base64.b64decode(job["Header"]))] if job["Header"] else []
    context = SerializationContext(job["Topic"], MessageField.VALUE, headers)
    data = base64.b64decode(job["Data"])
    if job["Format"] == "AVRO":
        job["Value"] = AvroDeserializer(client)(data, context)
    elif job["Format"] == "JSON":
        job["Value"] = JSONDeserializer(None, schema_registry_client=client)(data, context)
    else:
        job["Value"] = json_format.MessageToDict(ProtobufDeserializer(PLACED, schema_registry_client=client)(data, context))


def main() -> None:
    jobs = json.load(sys.stdin)
    for job in jobs:
        print(job["Topic"], file=sys.stderr)
        (read if job["Data"] else write)(job, SchemaRegistryClient({"url": job["URL"]}))
    json.dump(jobs, sys.stdout)


if __name__ == "__main__":
    main()
