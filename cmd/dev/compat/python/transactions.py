"""What the checks of transactions of Python's clients share; see ../transactions.go for the topics."""

import time

import harness as h

ORDERS = 300
MIXED = {True: {"commit": 96}, False: {"commit": 96, "abort": 48, "open": 6, "behind": 6}}
MOVED = "orders moved from partition to partition, with the offsets in the transactions; one in five is aborted and done again"


def kinds(records):
    """Counts records by the first word of their values, and wants them in the order of their offsets."""
    count, last = {}, {}
    for partition, offset, value in records:
        if offset <= last.get(partition, -1):
            raise AssertionError(f"offset {offset} of partition {partition} after {last[partition]}")
        last[partition] = offset
        kind = value.decode().split("-")[0]
        count[kind] = count.get(kind, 0) + 1
    return count


def transfers(order, value):
    """What is written for an order: partition, key and value, twice."""
    n, amount = int(order), int(value)
    return [(n % h.PARTITIONS, order, b"%d" % -amount), ((n + 1) % h.PARTITIONS, order, b"%d" % amount)]


def written(n, what=""):
    """The records of transaction n: partition and value."""
    return [(j % h.PARTITIONS, b"%d-%d" % (n, j)) for j in range(6)]


def outcome(records, ended):
    """Wants the records of the transactions that ended so, in order within each partition."""
    for p in range(h.PARTITIONS):
        want = [v for n in ended for partition, v in written(n) if partition == p]
        h.same(want, [v for partition, _, v in records if partition == p], f"what partition {p} has")


def mixed(client):
    """Reads what others have written: committed, aborted and open transactions that lie between each other."""
    t = h.REFERENCE + "-mixed"
    for committed, want in MIXED.items():
        h.same(want, kinds(client.read(t, sum(want.values()), committed)), f"what is read with read_committed={committed}")
    return "96 records of three producers, of 156 with what was aborted, is open, or lies behind that"


def commit_and_abort(client):
    t = client.topic("transactions", h.PARTITIONS)
    p = client.transactor(t)
    for n in range(9):
        p.begin()
        for partition, value in written(n):
            p.send(t, partition, None, value)
        if n % 3 == 1:
            p.flush()
            p.abort()
        else:
            p.commit()
    ended = [n for n in range(9) if n % 3 != 1]
    outcome(client.read(t, 36, True), ended)
    outcome(client.read(t, 54, False), range(9))
    p.begin()
    for partition, value in written(9):
        p.send(t, partition, None, value)
    p.flush()
    outcome(client.read(t, 60, False), range(10))
    outcome(client.read(t, 36, True), ended)
    p.commit()
    outcome(client.read(t, 42, True), ended + [9])
    p.close()
    return "of 10 transactions 7 are read with read_committed, the last one only after its commit"


def second(client):
    t = client.topic("fenced", 1)
    first = client.transactor(t)
    first.begin()
    first.send(t, 0, None, b"first-1")
    first.flush()
    other = client.transactor(t)
    other.begin()
    other.send(t, 0, None, b"second-1")
    other.commit()
    try:
        first.send(t, 0, None, b"first-2")
        first.commit()
    except client.errors as e:
        why = type(e).__name__
    else:
        raise AssertionError("the first instance committed after the second one had begun")
    h.same({"second": 1}, kinds(client.read(t, 1, True)), "what was committed")
    other.begin()
    other.send(t, 0, None, b"second-2")
    other.commit()
    h.same({"second": 2}, kinds(client.read(t, 2, True)), "what was committed in the end")
    other.close()
    first.close()
    return f"the first one's open transaction is aborted, its commit refused: {why}"


def aborted(producer, errors):
    """Aborts what is open; False when the producer is of no use any more."""
    try:
        producer.abort()
    except errors:
        return False
    return True


def move(client, orders, name, seconds=60):
    """Consumes, transforms and produces until every order is moved; after an error with what is committed, as programs do."""
    t = client.topic(name, h.PARTITIONS)
    consumer = client.follow(t + "-group", orders)
    producer, at, stale, n, wrong, end = None, {}, True, 0, [], time.monotonic() + seconds
    while sum(at.values()) < ORDERS:
        if time.monotonic() > end:
            raise AssertionError(f"moved only up to {at} in {seconds} s; errors: {wrong[-3:]}")
        try:
            if producer is None:
                producer = client.transactor(t)
            if stale:
                committed = consumer.rewind()
                if any(committed[p] < o for p, o in at.items()):
                    continue  # an offset never falls; aiokafka takes an error of the coordinator for a group without offsets
                at, stale = committed, False
            records = [r for r in consumer.poll(7) if consumer.stable or r[1] >= at.get(r[0], 0)]
            if not records:
                continue
            ends = {partition: offset + 1 for partition, offset, _, _ in records}
            n += 1
            producer.begin()
            for _, _, key, value in records:
                for partition, k, v in transfers(key, value):
                    producer.send(t, partition, k, v)
            producer.offsets(consumer, ends)
            if n % 5 == 4:
                producer.flush()
                producer.abort()
                stale = True
            else:
                producer.commit()
                at.update(ends)
        except client.errors as e:
            wrong.append(repr(e)[:200])
            stale = True
            if producer is not None and not (consumer.stable and aborted(producer, client.errors)):
                producer.close()
                producer = None  # the next one waits for what was decided
    producer.close()
    consumer.close()
    h.say("moved", orders, t, t + "-group")
    return MOVED


def all(client):
    h.told("transactions", "read committed", lambda: mixed(client))
    h.told("transactions", "commit and abort", lambda: commit_and_abort(client))
    h.told("transactions", "a second instance", lambda: second(client))
    h.told("transactions", "consume, transform, produce", lambda: move(client, h.REFERENCE + "-orders", "moves"))
    h.told("kills", "consume, transform, produce", lambda: move(client, h.REFERENCE + "-live", "kills", 120))
