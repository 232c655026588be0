# SPDX-License-Identifier: Apache-2.0
"""Adapts the pages, which are written for GitHub, to MkDocs, and checks the result.

MkDocs runs in strict mode, so each warning fails the build. It finds links to missing pages itself, but does not look at anchors.
"""

import html
import itertools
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
COMMAND = re.compile(
    r"""^\$[ ](
        (?: .* (?:\\|\||&&) \n )*                                   # lines that go on in the next one, and then
        (?: .* (?<!<)<<-?[ ]?['"]?(\w+) (?:.*\n)+? \t*\2\n | .*\n ) # a whole here-document, or a last line
    )""",
    re.M | re.X,
)
COLUMNS = re.compile(r"\S  +\S")
TABLE = re.compile(r"<table>.*?</table>", re.S)
FINDING = re.compile(r"<tr>\n<td>(<code>(\w+)</code>)")

contents = {}  # the HTML of each page, by its URL


def on_config(config):
    config.mdx_configs["pymdownx.superfences"] = {"custom_fences": [{"name": "console", "class": "console", "format": format_console}]}


def format_console(source, *args, **kwargs):
    """Marks the prompts and the output, which allod.css hides from the copy button. Pygments would take a here-document for output."""

    def format_output(text):
        kind = "go columns" if COLUMNS.search(text) else "go"
        return f'<span class="{kind}">{html.escape(text)}</span>' if text else ""

    source, code, end = source + "\n", "", 0
    for command in COMMAND.finditer(source):
        code += format_output(source[end : command.start()]) + '<span class="gp">$ </span>' + html.escape(command[1])
        end = command.end()
    return f'<div class="highlight"><pre><code>{code}{format_output(source[end:])}</code></pre></div>'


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
    if page.file.src_uri == "findings.md":
        content = anchor_findings(content)
    content = TABLE.sub(lambda table: label_cells(table[0]), content)
    contents[page.file.dest_uri] = content
    if left := UNRENDERED.search(CODE.sub("code", content)):
        log.warning(f"{page.file.src_uri} shows Markdown as text, at {left[0]!r}: put a blank line before it, and indent by four spaces in a list")
    return content


def anchor_findings(content):
    """Makes each code a link to its first row, such as findings.html#poolfull."""
    seen = set()

    def link(row):
        anchor = row[2].lower()
        start = "<tr>" if anchor in seen else f'<tr id="{anchor}">'
        seen.add(anchor)
        return f'{start}\n<td><a href="#{anchor}">{row[1]}</a>'

    return FINDING.sub(link, content)


def label_cells(table):
    """Gives each cell its column's heading, so that a phone can show a row as a list. A table of short cells stays a table."""

    def read_cells(tag):
        return [re.sub(r"<.*?>", "", cell).replace('"', "&quot;") for cell in re.findall(rf"<{tag}\b.*?>(.*?)</{tag}>", table)]

    if all(len(cell) <= 30 for cell in read_cells("td")):
        return table
    headings = itertools.cycle(read_cells("th"))
    return re.sub(r"<td\b", lambda _: f'<td data-label="{next(headings)}"', table).replace("<table>", "<table data-list>")


def on_post_build(config):
    check_anchors()
    index_file = Path(config.site_dir, "search/search_index.json")
    index = json.loads(index_file.read_text())
    # A match in a heading outranks one in the text, so the search gets only the whole design pages, and not their sections.
    index["docs"] = [entry for entry in index["docs"] if not re.match(r"design/.*#", entry["location"])]
    tag_first_hits(index["docs"], config.extra["first_hits"])
    index_file.write_text(json.dumps(index))


def tag_first_hits(entries, first_hits):
    """The theme's search ranks a tag above any heading."""
    by_location = {entry["location"]: entry for entry in entries}
    for word, location in first_hits:
        if location in by_location:
            by_location[location].setdefault("tags", []).append(word)
        else:
            log.warning(f"{location} is neither a page nor a heading: correct first_hits in mkdocs.yml")


def check_anchors():
    for url, content in contents.items():
        for href in re.findall(r'href="([^"]*#[^"]+)"', content):
            link = urlsplit(html.unescape(href))
            target = posixpath.normpath(posixpath.join(posixpath.dirname(url), link.path)) if link.path else url
            if not link.scheme and f'id="{unquote(link.fragment)}"' not in contents.get(target, ""):
                log.warning(f"{url} links to {href}, which is not a heading")
