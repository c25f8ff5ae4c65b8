#!/usr/bin/env python3
"""Checks that relative links in Markdown lead to a file, and their anchors to a heading.

    tests/tidy/links.py [FILE...]    these pages, or all

Without arguments, it also checks the links into docs/ in programs, scripts and sample files.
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
NAMED_PAGE = re.compile(r"\bdocs/[\w./-]+\.md\b(?:#[\w-]+)?")
# Between two parts of one string: adjacent literals, also in a macro, or a sum of literals.
SEAM = re.compile(r"""["'`](?:[\s+]|\\\n)+[fr]?["'`]|\\\n""")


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


def fault(target, anchor):
    """Why a link to this file and optional anchor is broken, or None."""
    if not target.exists():
        return "no such file"
    if anchor and target.suffix == ".md" and anchor not in anchors(target):
        return "no such heading"
    return None


def broken_links(page):
    """Yields (line number, link, reason)."""
    for number, line in enumerate(prose(page).split("\n"), 1):
        for match in LINK.finditer(re.sub(r"`[^`]*`", "", line)):
            link = match[match.lastindex]
            url = urlsplit(link)
            if url.scheme or url.netloc:
                continue
            target = page.parent / unquote(url.path) if url.path else page
            if reason := fault(target, unquote(url.fragment)):
                yield number, link, reason


def missing_pages(root, sources):
    """The links into docs/ in these files whose page or heading is not below the root."""
    named = set()
    for source in sources:
        text = source.read_text(encoding="utf-8", errors="replace")
        named.update(NAMED_PAGE.findall(SEAM.sub("", text)))
    return sorted(name for name in named
                  if fault(root / urlsplit(name).path, urlsplit(name).fragment))


def is_source(path):
    """Test scripts are left out: they also name made-up pages, and those of earlier releases."""
    if path.is_relative_to(worktree.ROOT / "tests"):
        return path.suffix in (".c", ".h")
    return path.suffix != ".md" and path.is_file()


def main(arguments):
    pages = [page for page in map(Path, arguments or worktree.files()) if page.suffix == ".md"]
    broken = [f"{page}:{number}: {link}: {reason}"
              for page in pages for number, link, reason in broken_links(page)]
    if not arguments:
        broken += [f"{source}: {name}: no such file or heading"
                   for source in filter(is_source, worktree.files())
                   for name in missing_pages(worktree.ROOT, [source])]
    print(*broken, f"{len(pages)} pages, {len(broken)} broken links", sep="\n")
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
