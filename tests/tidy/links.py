#!/usr/bin/env python3
"""Checks that relative links in Markdown lead to a file, and their anchors to a heading.

    tests/tidy/links.py [FILE...]    these pages, or all

Without arguments, it also checks that the pages which programs and sample files name exist.
"""

import collections
import re
import sys
from pathlib import Path
from urllib.parse import unquote, urlsplit

sys.dont_write_bytecode = True
import worktree

FENCE = re.compile(r"^ *(```|~~~).*?^ *\1", re.M | re.S)
LINK = re.compile(r'\]\(<?([^)\s>]+)>?(?:\s+"[^"]*")?\)|^ {0,3}\[[^\]^]+\]:\s+(\S+)'
                  r'|\b(?:href|src)="([^"]+)"')
NAMED_PAGE = re.compile(r"\bdocs/[\w/-]+\.md\b")
# Released programs and sample files name docs/NAME.md, so each stays as a pointer to its new place.
RELEASED_PAGES = """
    agent cli console containers deploy grpc guarantees helm limits monitoring older-levels
    performance platforms properties protocol recovery retention scaling security settings
    storage upgrade decisions/0002-driving-c-raft
""".split()


def prose(page):
    """The page without fenced code; line numbers are kept."""
    return FENCE.sub(lambda match: "\n" * match[0].count("\n"), page.read_text(encoding="utf-8"))


def anchors(page):
    """The anchors that GitHub generates for the headings, and explicit ones."""
    text = prose(page)
    found = set(re.findall(r'<a (?:id|name)="([^"]+)"', text))
    seen = collections.Counter()
    for heading in re.findall(r"^#{1,6} +(.*?) *$", text, re.M):
        slug = re.sub(r"\]\([^)]*\)|[^\w\- ]", "", heading.lower()).replace(" ", "-")
        found.add(f"{slug}-{seen[slug]}" if seen[slug] else slug)
        seen[slug] += 1
    return found


def broken_links(page):
    """Yields (line number, link, reason)."""
    for number, line in enumerate(prose(page).split("\n"), 1):
        for match in LINK.finditer(re.sub(r"`[^`]*`", "", line)):
            link = match[match.lastindex]
            url = urlsplit(link)
            if url.scheme or url.netloc:
                continue
            target = page.parent / unquote(url.path) if url.path else page
            if not target.exists():
                yield number, link, "no such file"
            elif (url.fragment and target.suffix == ".md"
                  and unquote(url.fragment) not in anchors(target)):
                yield number, link, "no such heading"


def missing_pages(root, sources):
    """The pages that a release or one of these files names, and that are not below the root."""
    named = {f"docs/{name}.md" for name in RELEASED_PAGES}
    for source in sources:
        named.update(NAMED_PAGE.findall(source.read_text(encoding="utf-8", errors="replace")))
    return sorted(name for name in named if not (root / name).is_file())


def main(arguments):
    pages = [page for page in map(Path, arguments or worktree.files()) if page.suffix == ".md"]
    broken = [f"{page}:{number}: {link}: {reason}"
              for page in pages for number, link, reason in broken_links(page)]
    if not arguments:
        sources = [path for path in worktree.files()
                   if path.suffix in (".c", ".h") or path.is_relative_to(worktree.ROOT / "deploy")]
        broken += [f"{name}: no such file, but a program or a sample file names it"
                   for name in missing_pages(worktree.ROOT, sources)]
    print(*broken, f"{len(pages)} pages, {len(broken)} broken links", sep="\n")
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
