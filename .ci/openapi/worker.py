"""Uses the generated package `generated` on the queue of the group workers in the empty topic jobs."""

import io
import sys

from generated import Client
from generated.api.records import (
    accept_job,
    consume,
    produce,
    receive_jobs,
    reject_job,
    release_job,
    renew_job,
)
from generated.models import ConsumeFormat, ReceiveJobsFormat
from generated.types import File


def expect(got: object, want: object) -> None:
    if got != want:
        raise AssertionError(f"got {got!r}, want {want!r}")


def main(url: str) -> None:
    client = Client(url, httpx_args={"trust_env": False})
    queue = {"topic": "jobs", "client": client, "group": "workers"}
    expect(receive_jobs.sync(**queue, wait="0s"), [])
    sent = ["1234567890123456789", "1.10", "c", "d"]
    for offset, text in enumerate(sent):
        expect(produce.sync("jobs", client=client, body=File(io.BytesIO(text.encode()))).offset, offset)
    expect([r.value for r in consume.sync("jobs", client=client, format_=ConsumeFormat.TEXT)], sent)

    jobs = receive_jobs.sync(**queue, max_=4, lock="1h", format_=ReceiveJobsFormat.TEXT)
    expect([job.value for job in jobs], sent)
    a, b, c, d = (job.receipt for job in jobs)
    expect([r.lock_ms for r in renew_job.sync(**queue, body=[a, b], lock="2h")], [7_200_000] * 2)
    expect(accept_job.sync(**queue, receipt=a).offset, 0)
    stale = reject_job.sync(**queue, body=[a, b])
    expect((stale.error_code, stale.finished, stale.results[1].offset), (409, True, 1))
    expect(release_job.sync(**queue, receipt=c, delay="0s").offset, 2)
    expect([job.offset for job in receive_jobs.sync(**queue, accept=d)], [2])


if __name__ == "__main__":
    main(sys.argv[1])
