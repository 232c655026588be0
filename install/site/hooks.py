# SPDX-License-Identifier: Apache-2.0
"""Adapts the pages, which are written for GitHub, to MkDocs, and checks the result.

MkDocs runs in strict mode, so each warning fails the build. It finds links to missing pages itself, but does not look at anchors.
"""

import html
import json
import logging
import posixpath
import re
from pathlib import Path
from urllib.parse import unquote, urlsplit

log = logging.getLogger("mkdocs.hooks")

LINK = re.compile(r"\[([^\]]*)\]\((\.\./[^)\s]+)\)")
CODE = re.compile(r"<(pre|code)\b.*?</\1>", re.S)
# A fence, a table's rule or a list item is left in a paragraph if a blank line or an indentation is missing. GitHub is more lenient.
UNRENDERED = re.compile(r"```|\| ?:?-+:? ?\||\[![A-Za-z]+\]|^ *([-*+] |\d+\. ).*", re.M)
FENCED = re.compile(r"(```|~~~).*?\1", re.S)
# GitHub nests a list, a fence or a paragraph that is indented by two or three spaces. MkDocs needs four.
SHALLOW = re.compile(r"^( {4})* {1,3}([-*+] |\d+\. |```).*|(?<=\n\n) {1,3}\S.*", re.M)

contents = {}  # the HTML of each page, by its URL


def on_nav(nav, config, files):
    for file in files.documentation_pages():
        if file.page not in nav.pages:
            log.warning(f"{file.src_uri} is not in the navigation: add it to mkdocs.yml")


def on_page_markdown(markdown, page, config, files):
    """Points the links that leave the manual to the repository. Without a repository, only their text stays."""

    def relink(link):
        path = posixpath.normpath(posixpath.join("docs", posixpath.dirname(page.file.src_uri), link[2]))
        if path.startswith("docs/"):
            return link[0]
        return f"[{link[1]}]({config.repo_url}/blob/main/{path})" if config.repo_url else link[1]

    if shallow := SHALLOW.search(FENCED.sub("```", markdown)):
        log.warning(f"{page.file.src_uri} would lose its nesting at {shallow[0]!r}: indent it by four spaces")
    return LINK.sub(relink, markdown)


def on_page_content(content, page, config, files):
    contents[page.file.dest_uri] = content
    if left := UNRENDERED.search(CODE.sub("code", content)):
        log.warning(f"{page.file.src_uri} shows Markdown as text, at {left[0]!r}: put a blank line before it, and indent by four spaces in a list")


def on_post_build(config):
    check_anchors()
    rank_design_lower(Path(config.site_dir, "search/search_index.json"))


def rank_design_lower(index_file):
    """A match in a heading outranks all others, so the search gets only the whole design pages, and not their sections."""
    index = json.loads(index_file.read_text())
    index["docs"] = [entry for entry in index["docs"] if not re.match(r"design/.*#", entry["location"])]
    index_file.write_text(json.dumps(index))


def check_anchors():
    for url, content in contents.items():
        for href in re.findall(r'href="([^"]*#[^"]+)"', content):
            link = urlsplit(html.unescape(href))
            target = posixpath.normpath(posixpath.join(posixpath.dirname(url), link.path)) if link.path else url
            if not link.scheme and f'id="{unquote(link.fragment)}"' not in contents.get(target, ""):
                log.warning(f"{url} links to {href}, which is not a heading")
