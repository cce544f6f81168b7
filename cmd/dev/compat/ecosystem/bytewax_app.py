"""A Bytewax dataflow that copies the topic in to the topic out."""

import os

from bytewax.connectors.kafka import KafkaSinkMessage, operators
from bytewax.dataflow import Dataflow
import bytewax.operators as op

brokers = [os.environ["BROKER"]]
flow = Dataflow("bytewax")
lines = operators.input("in", flow, brokers=brokers, topics=["in"])
copies = op.map("copy", lines.oks, lambda m: KafkaSinkMessage(m.key, m.value))
operators.output("out", copies, brokers=brokers, topic="out")
