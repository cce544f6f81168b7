"""Builds small repositories with the site's configuration."""

import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path


class SiteTest(unittest.TestCase):
    def build(self, pages: dict[str, str]) -> subprocess.CompletedProcess[str]:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(Path(__file__).parent, self.root / ".ci/site")
        index = "# Manual\n## Tasks\n| read |\n|---|\n| [Task](task.md) |"
        for name, text in {"README.md": "# Home", "docs/README.md": index, **pages}.items():
            (self.root / name).parent.mkdir(exist_ok=True)
            (self.root / name).write_text(text)
        subprocess.run(["git", "init", "--quiet"], cwd=self.root, check=True)
        command = [sys.executable, "-m", "mkdocs", "build", "--config-file", ".ci/site/mkdocs.yml"]
        return subprocess.run(command, cwd=self.root, capture_output=True, text=True, check=False)

    def test_renders_as_github(self) -> None:
        page = "# A `--b`\n## A --b\n1. one\n   ```\n   \t&lt;\n   ```\n\n| `a\\|b` |\n|---|\n\n[code](../wal)"
        result = self.build({"docs/task.md": page, "wal/doc.go": "// The format."})
        self.assertEqual(result.returncode, 0, result.stderr)
        html = (self.root / "build/site/docs/task.html").read_text()
        for want in ['id="a---b"', 'id="a---b-1"', "<code>a|b</code>", 'href="../wal/index.html"']:
            self.assertIn(want, html)
        self.assertRegex(html, r"<code>\t&amp;lt;\n</code></pre></div>\s*</li>")
        self.assertIn("// The format.", (self.root / "build/site/wal/doc.go.html").read_text())

    def test_fails_and_names_the_mistake(self) -> None:
        cases = {
            "absent.go": {"docs/task.md": "[a](../absent.go)"},
            "#absent": {"docs/task.md": "[a](../README.md#absent)"},
            "ignored.key": {"docs/task.md": "[a](ignored.key)", "docs/ignored.key": "", ".gitignore": "*.key"},
            "unlisted.md": {"docs/task.md": "# Task", "docs/unlisted.md": "# Unlisted"},
            "<topic>": {"docs/task.md": "Name the <topic>."},
        }
        for want, pages in cases.items():
            with self.subTest(want):
                result = self.build(pages)
                self.assertNotEqual(result.returncode, 0, result.stderr)
                self.assertIn(want, result.stderr)
