"""MkDocs hook that adds terms to the search index which the theme's tokenizer cannot derive (decision 74)."""

import json
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.plugins import event_priority


def name_parts(text: str) -> list[str]:
    """Returns the parts of names such as min.insync.replicas and MESSAGE_TOO_LARGE, which are single tokens."""
    names = re.findall(r"[a-z]+(?:[._][a-z]+)+", text.lower())
    return sorted({part for name in names for part in re.split("[._]", name)})


@event_priority(-100)  # after the search plugin has written the index
def on_post_build(config: MkDocsConfig) -> None:
    path = Path(config.site_dir, "search/search_index.json")
    index = json.loads(path.read_text(encoding="utf-8"))
    fields = index["config"]["fields"]
    for field in ["title", "text"]:
        # A part ranks below the same word on its own.
        fields[f"{field}_parts"] = {"boost": fields[field]["boost"] / 2}
        for section in index["docs"]:
            section[f"{field}_parts"] = " ".join(name_parts(section[field]))
    path.write_text(json.dumps(index, separators=(",", ":")), encoding="utf-8")
