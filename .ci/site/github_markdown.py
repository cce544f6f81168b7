"""Makes MkDocs parse pages as GitHub does.

Python-Markdown has its own rules for nested lists, code blocks in lists and pipes in tables. This extension replaces
its parser with a CommonMark parser. MkDocs still resolves and validates the links in the resulting tree.
"""

import re
from collections import Counter
from collections.abc import Callable, Sequence
from xml.etree.ElementTree import Element, fromstring

from markdown import Extension, Markdown
from markdown.preprocessors import Preprocessor
from markdown.treeprocessors import Treeprocessor
from markdown_it import MarkdownIt
from markdown_it.token import Token
from mkdocs.exceptions import PluginError
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name

HEADINGS = {"h1", "h2", "h3", "h4", "h5", "h6"}


def render_code(_renderer: object, tokens: Sequence[Token], index: int, *_: object) -> str:
    token = tokens[index]
    lexer = get_lexer_by_name(token.info.strip() or "text")
    return str(highlight(token.content, lexer, HtmlFormatter(wrapcode=True)))


def render_html(_renderer: object, tokens: Sequence[Token], index: int, *_: object) -> str:
    """Allows only comments and line breaks. Any other tag is probably a placeholder, which a browser would hide."""
    html = re.sub(r"(?s)<!--.*?-->", "", tokens[index].content).strip()
    if html == "<br>":
        return "<br/>"
    if html:
        raise PluginError(f"{html!r} is read as HTML: put it in backticks")
    return ""


PARSER = MarkdownIt("commonmark").enable(["table", "strikethrough"])
PARSER.add_render_rule("fence", render_code)
PARSER.add_render_rule("html_block", render_html)
PARSER.add_render_rule("html_inline", render_html)


def text_of(element: Element) -> str:
    return "".join(element.itertext())


def parse(source: str) -> Element:
    """Returns the HTML tree of a page, with GitHub's anchors on its headings."""
    tree = fromstring(f"<div>{PARSER.render(source)}</div>")
    seen: Counter[str] = Counter()
    for element in tree.iter():
        if element.tag in HEADINGS:
            anchor = re.sub(r"[^\w -]", "", text_of(element).lower()).replace(" ", "-")
            element.set("id", f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor)
            seen[anchor] += 1
    return tree


class TakeSource(Preprocessor):
    """Keeps the source from Python-Markdown's parser."""

    source = ""

    def run(self, lines: list[str]) -> list[str]:
        self.source = "\n".join(lines)
        return []


class BuildTree(Treeprocessor):
    def __init__(self, page: TakeSource, rewrite_link: Callable[[str], str]) -> None:
        super().__init__()
        self.page = page
        self.rewrite_link = rewrite_link

    def run(self, root: Element) -> Element:
        tree = parse(self.page.source)
        for link in tree.iter("a"):
            link.set("href", self.rewrite_link(link.attrib["href"]))
        # Python-Markdown's serializer does not escape an ampersand that looks like the start of an entity.
        for element in tree.iter():
            element.text = (element.text or "").replace("&", "&amp;")
            element.tail = (element.tail or "").replace("&", "&amp;")
        return tree


class GitHubMarkdown(Extension):
    def __init__(self, rewrite_link: Callable[[str], str]) -> None:
        super().__init__()
        self.rewrite_link = rewrite_link

    def extendMarkdown(self, md: Markdown) -> None:
        first = 1000
        page = TakeSource(md)
        md.preprocessors.register(page, "github", first)
        md.treeprocessors.register(BuildTree(page, self.rewrite_link), "github", first)
        md.treeprocessors.deregister("inline")
        md.treeprocessors.deregister("prettify")
