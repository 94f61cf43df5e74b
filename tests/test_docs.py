"""What pages and docstrings point to exists: the targets of links, their anchors, and the paths of files."""

import ast
import re
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path
from urllib.parse import unquote, urlsplit

import pytest

from tests.support.pages import PAGES, ROOT, anchors, links, quoted

SOURCE_FOLDERS = ("kcli", "server", "tests")
FOLDERS = (*SOURCE_FOLDERS, "docs", "schemas", "docker")

# A path begins with a folder of the repository or a package of the server, or names a module in a folder.
PATH = re.compile(
    rf"(?<![\w./~$*<>}}-])((?:{'|'.join(FOLDERS)}|kcli_[a-z]+)/[\w./-]*[\w/]|\w[\w/]*/\w+\.py)(?![\w/-]*[*{{<])"
)

# Placeholders in capitals, and the files that the recipes of docs/internals/development.md create.
EXAMPLES = re.compile(r"\b[A-Z]{4,}\b|brokers.count|describe_things|disks.js")

each_page = pytest.mark.parametrize("page", PAGES, ids=lambda page: page.relative_to(ROOT).as_posix())


def broken_links(page: Path) -> Iterator[str]:
    for link in links(page.read_text()):
        address = urlsplit(link)
        if address.scheme:
            continue
        target = page.parent / unquote(address.path) if address.path else page
        if not target.exists() or (address.fragment and address.fragment not in anchors(target.read_text())):
            yield link


@cache
def known_paths() -> set[str]:
    """Each path of the repository from each of its folders on; modules and schemas also without their endings."""
    paths = [path.relative_to(ROOT).parts for folder in FOLDERS for path in (ROOT / folder).rglob("*")]
    # The folder of a removed package stays behind as long as it has compiled files.
    files = [parts for parts in paths if "__pycache__" not in parts and ROOT.joinpath(*parts).is_file()]
    known = {"/".join(parts[start:end]) for parts in files for end in range(len(parts) + 1) for start in range(end)}
    return known | {re.sub(r"\.(py|schema\.json)$", "", path) for path in known}


def missing_paths(texts: Iterable[str]) -> list[str]:
    paths = [path for text in texts for path in PATH.findall(text) if not EXAMPLES.search(path)]
    return [path for path in paths if path.rstrip("/") not in known_paths()]


def docstrings(module: Path) -> Iterator[str]:
    for node in ast.walk(ast.parse(module.read_text())):
        if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            yield ast.get_docstring(node) or ""


@each_page
def test_links_lead_to_a_file_and_a_heading(page: Path) -> None:
    assert list(broken_links(page)) == []


@each_page
def test_paths_in_a_page_exist(page: Path) -> None:
    assert missing_paths(quoted(page.read_text())) == []


@pytest.mark.parametrize("folder", SOURCE_FOLDERS)
def test_paths_in_docstrings_exist(folder: str) -> None:
    # Parsing takes most of the time, and few modules have a path anywhere.
    modules = [module for module in (ROOT / folder).rglob("*.py") if missing_paths([module.read_text()])]
    missing = [
        f"{module.relative_to(ROOT)}: {path}" for module in modules for path in missing_paths(docstrings(module))
    ]
    assert missing == []


def test_a_missing_file_or_heading_breaks_a_link(tmp_path: Path) -> None:
    (tmp_path / "login.md").write_text("# The `login` file, 0.2\n## Limits\n## Limits\n```sh\n# Comment\n```\n")
    working = ["login.md#the-login-file-02", "login.md#limits-1", "#start", "https://example.com/#top"]
    broken = ["logout.md", "login.md#limits-2", "login.md#comment", "#limits"]
    page = tmp_path / "page.md"
    page.write_text("# Start\n" + "".join(f"[two\nlines]({link})\n" for link in working + broken))
    assert list(broken_links(page)) == broken


def test_a_moved_file_is_missed() -> None:
    text = "See kcli/cli.py, kcli/files/journal and kcli/common/undoing.py. Not ~/kcli/data, tests/NAME or kcli/*.py."
    assert missing_paths([text]) == ["kcli/common/undoing.py"]


def test_the_index_lists_every_page() -> None:
    index = ROOT / "docs" / "README.md"
    indexes = [index, ROOT / "docs" / "reference" / "commands" / "README.md"]
    listed = {(page.parent / urlsplit(link).path).resolve() for page in indexes for link in links(page.read_text())}
    assert [page.name for page in PAGES if page != index and page.resolve() not in listed] == []
