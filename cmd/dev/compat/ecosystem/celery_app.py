"""A Celery application whose tasks lie in a topic. Its task copies a line to the topic out."""

import os

from celery import Celery
from confluent_kafka import Producer

app = Celery("celery_app", broker="confluentkafka://" + os.environ["BROKER"])
app.conf.task_ignore_result = True
out = Producer({"bootstrap.servers": os.environ["BROKER"]})


@app.task
def copy(line):
    out.produce("out", line)
    if out.flush(60):
        raise RuntimeError("not written")
