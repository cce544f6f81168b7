"""A Quix Streams application that copies the topic in to the topic out."""

import os

from quixstreams import Application

app = Application(broker_address=os.environ["BROKER"], consumer_group="quix", auto_offset_reset="earliest", state_dir=os.environ["DIR"])
lines = app.topic("in", value_deserializer="str")
app.dataframe(lines).to_topic(app.topic("out", value_serializer="str"))
app.run()
