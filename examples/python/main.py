"""A consume-transform-produce service. With --bug it makes a classic mistake. See ../README.md."""

import argparse
import signal

import bugs
import service

VARIANTS = {
    "none": service.exactly_once,
    "commit-before-processing": bugs.commit_before_processing,
    "no-idempotence": bugs.no_idempotence,
    "aborted-side-effects": bugs.aborted_side_effects,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bug", choices=VARIANTS, default="none")
    serve = VARIANTS[parser.parse_args().bug]
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: service.stopping.set())  # the current batch is finished first
    serve()


if __name__ == "__main__":
    main()
