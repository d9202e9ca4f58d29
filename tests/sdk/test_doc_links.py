"""Every relative link in the Markdown files leads to a file, and to a heading if it names one."""

from __future__ import annotations

import os
import re
from collections import Counter
from pathlib import Path
from urllib.parse import unquote, urlsplit

ROOT = Path(__file__).resolve().parents[2]
NOT_OURS = {"target", "node_modules", "venv"}

FENCED = re.compile(r"^ *```.*?^ *```$", re.M | re.S)
CODE_SPAN = re.compile(r"`[^`\n]*`")
LINK = re.compile(r"\]\(([^)\s]+)[^)]*\)|^\[[^\]]+\]: +(\S+)", re.M)
HEADING = re.compile(r"^#{1,6} +(.*)$", re.M)
POINTER = re.compile(r"Moved to \[\S+\]\((\S+)\)\.\n")

# What the output and the packages of a release link to. Only add to this file.
RELEASED_LINKS = Path(__file__).with_name("released_links.txt").read_text().split()


def markdown_files(root: Path) -> list[Path]:
    found: list[Path] = []
    for folder, folders, files in os.walk(root):
        folders[:] = [it for it in folders if it not in NOT_OURS and not it.startswith(".")]
        found += (Path(folder, name) for name in files if name.endswith(".md"))
    return sorted(found)


def links(page: Path) -> list[str]:
    """The relative links of a page, outside code."""
    prose = CODE_SPAN.sub("", FENCED.sub("", page.read_text()))
    found = [inline or defined for inline, defined in LINK.findall(prose)]
    return [it for it in found if not urlsplit(it).scheme]


def anchors(page: Path) -> set[str]:
    """The anchors that GitHub derives from the headings. It numbers repeated ones."""
    seen: Counter[str] = Counter()
    found = set()
    for heading in HEADING.findall(FENCED.sub("", page.read_text())):
        words = re.sub(r"\]\([^)]*\)", "", heading).strip().lower()
        anchor = re.sub(r"[^\w\- ]", "", words).replace(" ", "-")
        found.add(f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor)
        seen[anchor] += 1
    return found


def target(page: Path, link: str) -> Path:
    path = unquote(urlsplit(link).path)
    return (page.parent / path).resolve() if path else page


def follow(page: Path) -> Path:
    """The page itself, or the one that it has moved to."""
    pointer = POINTER.fullmatch(page.read_text())
    return target(page, pointer[1]) if pointer else page


def broken_links(root: Path) -> list[str]:
    broken = []
    for page in markdown_files(root):
        for link in links(page):
            file, anchor = target(page, link), urlsplit(link).fragment
            if not file.exists():
                broken.append(f"{page.relative_to(root)}: {link}: no such file")
            elif anchor and file.suffix == ".md" and anchor not in anchors(file):
                broken.append(f"{page.relative_to(root)}: {link}: no such heading")
    return broken


def test_no_link_is_broken():
    broken = broken_links(ROOT)
    assert not broken, "\n".join(broken)


def test_every_page_of_the_manual_is_in_an_index():
    pages = markdown_files(ROOT / "docs")
    indexes = [ROOT / "README.md", *(it for it in pages if it.name == "README.md")]
    listed = {target(index, link) for index in indexes for link in links(index)}
    assert [str(it.relative_to(ROOT)) for it in pages if follow(it) not in listed] == []


def test_the_links_that_releases_print_still_work():
    for link in RELEASED_LINKS:
        path, _, anchor = link.partition("#")
        headings = anchors(follow(ROOT / path))
        assert anchor in headings if anchor else headings, link


def test_the_pages_that_the_source_names_exist():
    named = {
        path
        for source in ROOT.glob("crates/*/src/**/*.rs")
        for path in re.findall(r"\bdocs/[\w/-]+\.md", source.read_text())
    }
    assert named
    assert [it for it in named if not (ROOT / it).is_file()] == []


def test_missing_files_and_headings_are_found(tmp_path):
    (tmp_path / "b.md").write_text("# Run `up --tls`\n## Twice\n## Twice\n```\n# comment\n```\n")
    (tmp_path / "a.md").write_text(
        "# Top\n[ok](b.md#run-up---tls) [ok](b.md#twice-1) [ok](#top) [ok](https://a.example.com/x)\n"
        "`[code](nothing.md)` [gone](c.md) [wrapped\ntext](b.md#comment)\n\n[defined]: #bottom\n"
    )
    assert broken_links(tmp_path) == [
        "a.md: c.md: no such file",
        "a.md: b.md#comment: no such heading",
        "a.md: #bottom: no such heading",
    ]
