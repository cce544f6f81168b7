"""MkDocs hooks that select the site's pages, and read its navigation from the manual's index (decision 74).

The site has the repository's layout. A source file or directory that a page links to gets a page of its own.
"""

import posixpath
import re
import subprocess
from functools import partial
from pathlib import Path
from urllib.parse import unquote, urlsplit

from github_markdown import GitHubMarkdown, parse, text_of
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files, InclusionLevel
from mkdocs.structure.pages import Page
from pygments.lexers import find_lexer_class_for_filename

ROOT = Path(__file__).resolve().parents[2]
HOME = "README.md"
INDEX = "docs/README.md"
DECISIONS = "docs/decisions/"
# A search ranks these lower than the pages for tasks.
BACKGROUND = (DECISIONS, "docs/internals/", "docs/releases/", "CHANGELOG.md")
# It ranks these higher, because they answer the first questions of a newcomer.
BASICS = ("docs/concepts.md", "docs/scaling.md")

Navigation = list[dict[str, "str | Navigation"]]


def repository_files() -> set[str]:
    """Omits what git ignores, so that a link cannot publish build results or keys."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = subprocess.check_output(command, cwd=ROOT, encoding="utf-8").split("\0")
    return {name for name in names if (ROOT / name).is_file()}


FILES = repository_files()
DIRECTORIES = {parent.as_posix() for name in FILES for parent in Path(name).parents}


def read(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


def target_of(page: str, link: str) -> str | None:
    """Returns the file or directory of the repository that a link names. MkDocs validates all other links."""
    url = urlsplit(link)
    if url.scheme or url.netloc or not url.path:
        return None
    path = posixpath.normpath(posixpath.join(posixpath.dirname(page), unquote(url.path)))
    return path if path in FILES or path in DIRECTORIES else None


def page_of(path: str) -> str:
    """Returns the name of the page that shows a file or directory."""
    if path in DIRECTORIES:
        return posixpath.normpath(f"{path}/README.md")
    return path.removesuffix(".md") + ".md"


def rewrite_link(page: str, link: str) -> str:
    target = target_of(page, link)
    if target is None:
        return link
    if page_of(target) == page:  # a file's page links to its download
        return link
    return urlsplit(link)._replace(path=posixpath.relpath(page_of(target), posixpath.dirname(page) or ".")).geturl()


def directory_page(path: str) -> str:
    lines = [f"# {path}", ""]
    for name in sorted(name for name in FILES if name.startswith(f"{path}/")):
        relative = posixpath.relpath(name, path)
        title = read(name).partition("\n")[0].removeprefix("# ") if name.endswith(".md") else f"`{relative}`"
        lines.append(f"- [{title}]({relative})")
    return "\n".join(lines)


def source_page(path: str) -> str:
    text = read(path).rstrip()
    lexer = find_lexer_class_for_filename(path)
    language = lexer.aliases[0] if lexer else ""
    fence = "```" + max(re.findall("`+", text), default="")
    download = f"[Download]({posixpath.basename(path)})" if path.startswith("docs/") else ""
    return f"# `{path}`\n\n{download}\n\n{fence}{language}\n{text}\n{fence}\n"


def page_file(path: str, config: MkDocsConfig) -> File:
    name = page_of(path)
    if name in FILES:
        file = File(name, str(ROOT), config.site_dir, config.use_directory_urls)
    else:
        content = directory_page(path) if path in DIRECTORIES else source_page(path)
        file = File.generated(config, name, content=content)
    # Web servers often hide directories such as .ci.
    file.dest_uri = file.dest_uri.removeprefix(".")
    # MkDocs reports an included page that the navigation lacks.
    required = name in FILES and name.startswith("docs/") and not name.startswith(DECISIONS)
    file.inclusion = InclusionLevel.INCLUDED if required else InclusionLevel.NOT_IN_NAV
    return file


def linked_paths(file: File) -> list[str]:
    try:
        tree = parse(file.content_string)
    except (PluginError, ValueError) as error:
        raise PluginError(f"{file.src_uri}: {error}") from error
    targets = (target_of(file.src_uri, link.attrib["href"]) for link in tree.iter("a"))
    return [target for target in targets if target]


def navigation() -> Navigation:
    """Turns the index's headings into tabs and groups, and the links in its tables into their entries."""
    tab: Navigation = [{"Overview": HOME}, {"All pages by task": INDEX}]
    tabs: Navigation = [{"Home": tab}]
    group = tab
    for element in parse(read(INDEX)):
        if element.tag == "h2":
            tab = []
            group = tab
            tabs.append({text_of(element): tab})
        elif element.tag == "h3":
            group = []
            tab.append({text_of(element): group})
        elif element.tag == "table":
            for link in element.iter("a"):
                target = target_of(INDEX, link.attrib["href"])
                if target:
                    group.append({text_of(link): page_of(target)})
    return tabs


def on_config(config: MkDocsConfig) -> None:
    config.nav = navigation()


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Returns the theme's files, all of docs, and everything that links lead to from there."""
    site = Files(file for file in files if file.src_dir != config.docs_dir)
    pending = [HOME]
    for name in sorted(name for name in FILES if name.startswith("docs/")):
        if name.endswith(".md"):
            pending.append(name)
        else:
            site.append(File(name, str(ROOT), config.site_dir, config.use_directory_urls))
    while pending:
        path = pending.pop()
        if page_of(path) not in site.src_uris:
            file = page_file(path, config)
            site.append(file)
            pending += linked_paths(file)
    return site


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> None:
    """Sets the page's parser and its rank in searches."""
    name = page.file.src_uri
    config["markdown_extensions"] = ["toc", GitHubMarkdown(partial(rewrite_link, name))]
    if name not in FILES:
        page.meta["search"] = {"exclude": True}
    elif name.startswith(BACKGROUND):
        page.meta["search"] = {"boost": 0.3}
    elif name in BASICS:
        page.meta["search"] = {"boost": 2}
