"""A Faust worker that copies the topic in to the topic out."""

import os

import faust

app = faust.App("faust", broker="kafka://" + os.environ["BROKER"], datadir=os.environ["DIR"], topic_replication_factor=1)
out = app.topic("out", value_serializer="raw")


@app.agent(app.topic("in", value_serializer="raw"))
async def copy(lines):
    async for line in lines:
        await out.send(value=line)


app.main()
