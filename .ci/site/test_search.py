"""Searches the site that `make docs` has built, as a browser does."""

import json
import shutil
import subprocess
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
FIRST_RESULTS = {
    "create a topic": "docs/topics.html",
    "How do I create a topic?": "docs/topics.html",
    "delete a topic": "docs/deleting-topics.html",
    "add a broker": "docs/scaling.html",
    "max message size": "docs/topics.html",
    "large messages": "docs/topics.html",
    "can I lose data": "docs/concepts.html#can-i-lose-data",
    "insync": "docs/concepts.html#isr",
    "min.insync.replicas": "docs/concepts.html#isr",
    "production checklist": "docs/deploy/index.html",
}


@unittest.skipUnless(shutil.which("node"), "needs Node.js")
class SearchTest(unittest.TestCase):
    def test_first_results(self) -> None:
        command = ["node", str(HERE / "query.js"), str(HERE.parents[1] / "build/site"), *FIRST_RESULTS]
        lines = subprocess.check_output(command, text=True).splitlines()
        for (query, want), line in zip(FIRST_RESULTS.items(), lines, strict=True):
            with self.subTest(query):
                got = json.loads(line)
                self.assertTrue(got and got[0].startswith(want), f"got {got}, want {want} first")
