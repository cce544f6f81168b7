"""Writes a record by librdkafka with the properties of a file, and prints ok, or what a user is told: login.py FILE TOPIC."""

import sys
import time

from confluent_kafka import Producer

said = []
with open(sys.argv[1]) as file:
    config = dict(line.strip().split("=", 1) for line in file if line.strip() and line[0] != "#")
token = config.pop("token.file", None)
if token:
    config["oauth_cb"] = lambda _: (open(token).read(), time.time() + 3600)
producer = Producer({**config, "message.timeout.ms": 20000, "error_cb": lambda error: said.append(error.str()), "logger": __import__("logging").getLogger("quiet")})
producer.produce(sys.argv[2], b"librdkafka", on_delivery=lambda error, _: said.append(error.str() if error else "ok"))
producer.flush(25)
print("ok" if said[-1:] == ["ok"] else "; ".join(dict.fromkeys(said)).replace("\n", " "))
