"""Links, anchors, paths, code names, commands and options mentioned in pages and docstrings must exist."""

import re
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path
from urllib.parse import unquote, urlsplit

import pytest

from kcli.cli import ALIASES
from tests.support import ROOT
from tests.support.project import mentions
from tests.support.project.mentions import SOURCE_DIRECTORIES
from tests.support.project.pages import PAGES, anchors, code_blocks, links, quoted

DIRECTORIES = (*SOURCE_DIRECTORIES, "docs", "schemas", "docker")

# A path begins with a directory of the repository or a package of the server, or names a module in a directory.
PATH = re.compile(
    rf"(?<![\w./~$*<>}}-])((?:{'|'.join(DIRECTORIES)}|kcli_[a-z]+)/[\w./-]*[\w/]|\w[\w/]*/\w+\.py)(?![\w/-]*[*{{<])"
)

# Placeholders in capitals, and the files that the recipes of docs/internals/development.md create.
EXAMPLES = re.compile(r"\b[A-Z]{4,}\b|brokers.count|topics.leaders|describe_things|disks.js")
RECIPE_COMMAND = "kcli topics leaders orders --broker 1"

# Names that cannot appear in the code: those of other programs, and those built at run time.
NOT_IN_THE_CODE = re.compile(
    r"kafka_\w+|https?_proxy|no_proxy|SSL_CERT_\w+|TIMESTAMPTZ_NS|TLSV13_\w+|KafkaContainer.*|nextInt.*|Set\.copyOf"
    r"|--backend.*|--prefer-binary|--reinstall|shouldClientThrottle|keySchema|\w+_"
)

# The changelog describes earlier versions. tests/unit/server/metrics/test_own_board.py compares the other with a node.
WITH_OTHER_NAMES = ("CHANGELOG.md", "metrics.md")

# "`check_batch` in `records/batch_validation.py`", or with the module in brackets.
NAME_IN_MODULE = re.compile(r"`(\w+)`\s+(?:in |of |\()\s*`([\w/]+\.py)`")
CALL = re.compile(r"(\w+)\(")

VARIABLE = re.compile(
    r'"(_?(?:KCLI|XDG)_[A-Z_]+)"|environ(?:ment)?(?:\.get\(|\[)"([A-Z_]+)"|"([A-Z_]+)" in os\.environ'
)
SHELL_STRING = re.compile(r"'[^']*'|\"[^\"]*\"")
SPECIAL_EXIT_CODE = re.compile(r"\bexits?\b.*\b[23]\b", re.IGNORECASE)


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
    """Return every contiguous sub-path of the repository's files, with and without module and schema extensions."""
    paths = [path.relative_to(ROOT).parts for directory in DIRECTORIES for path in (ROOT / directory).rglob("*")]
    # The directory of a removed package stays behind as long as it has compiled files.
    files = [parts for parts in paths if "__pycache__" not in parts and ROOT.joinpath(*parts).is_file()]
    known = {"/".join(parts[start:end]) for parts in files for end in range(len(parts) + 1) for start in range(end)}
    return known | {re.sub(r"\.(py|schema\.json)$", "", path) for path in known}


def missing_paths(texts: Iterable[str]) -> list[str]:
    paths = [path for text in texts for path in PATH.findall(text) if not EXAMPLES.search(path)]
    return [path for path in paths if path.rstrip("/") not in known_paths()]


def missing_mentions(texts: Iterable[str]) -> Iterator[str]:
    """Yield the backquoted names, command lines and make targets that do not exist."""
    for text in texts:
        if NOT_IN_THE_CODE.fullmatch(text) or text == RECIPE_COMMAND:
            continue
        yield from mentions.wrong_command_lines(text)
        if text.startswith("--"):
            yield from filter(mentions.is_missing_option, mentions.OPTION.findall(text))
        elif mentions.is_missing_name(text) or mentions.is_missing_target(text):
            yield text


def missing_in_page(text: str) -> Iterator[str]:
    yield from missing_mentions(quoted(text))
    for commands in code_blocks(text, "sh", "shell"):
        yield from mentions.wrong_command_lines(commands)
    for session in code_blocks(text, "console"):
        yield from mentions.wrong_command_lines("\n".join(re.findall(r"^\$ .*", session, re.MULTILINE)))
    example = "\n".join(code_blocks(text, "python"))
    calls = set(CALL.findall(example)) - set(re.findall(r"(?:def|class|import) (\w+)", example))
    yield from missing_mentions(f"{name}()" for name in sorted(calls))
    for name, path in NAME_IN_MODULE.findall(text):
        modules = [module for module in mentions.sources() if module.as_posix().endswith(f"/{path}")]
        if not EXAMPLES.search(path) and not any(mentions.module_has(module, [name]) for module in modules):
            yield f"{name} in {path}"


def test_links_lead_to_a_file_and_a_heading() -> None:
    assert [f"{page.relative_to(ROOT)}: {link}" for page in PAGES for link in broken_links(page)] == []


def test_paths_in_the_pages_exist() -> None:
    missing = [(page.name, path) for page in PAGES for path in missing_paths(quoted(page.read_text()))]
    assert missing == []


def test_names_commands_and_options_in_the_pages_exist() -> None:
    pages = [page for page in PAGES if page.parent.name != "commands" and page.name not in WITH_OTHER_NAMES]
    assert [f"{page.name}: {text}" for page in pages for text in missing_in_page(page.read_text())] == []


def test_paths_and_names_in_docstrings_and_comments_exist() -> None:
    missing = []
    for module, source in mentions.sources().items():
        prose = "\n".join(mentions.PROSE.findall(source))
        texts = [*missing_paths([prose]), *missing_mentions(re.findall(r"`([^`\n]+)`", prose))]
        missing += [f"{module.relative_to(ROOT)}: {text}" for text in texts]
    assert missing == []


@pytest.mark.parametrize(
    ("right", "wrong"),
    [
        ("`journal_of_changes`", "`journal.of_changes`"),
        ("```python\njournal_of_changes('acls')\n```", "```python\njournal.of_changes('acls')\n```"),
        ("`GivenOptions`", "`GivenOptoins`"),
        ("`kcli_protocol.schema_text.parse`", "`kcli_protocol.notation.parse`"),
        ("`check_batch` in `records/batch_validation.py`", "`check` in `records/batch_validation.py`"),
        ("`kcli reassign drain 2 --to 3`", "`kcli reassign empty 2`"),
        ("`kcli topics describe orders`", "`kcli topic describe orders`"),
        ("```sh\nseq 3 | kcli produce a \\\n  --topic a\n```", "```sh\nseq 3 | kcli produce a \\\n  --group a\n```"),
        ("```console\n$ kcli cluster up\n```", "```console\n$ kcli cluster begin\n```"),
        ("`kcli consume orders --max 1 --json`", "`kcli produce orders --max 1 --json`"),
        ("`--moves-per-broker 5`", "`--moves-per-node 5`"),
        ("`make sim SEED=7`", "`make simulation`"),
    ],
)
def test_docs_check_detects_a_mention_of_a_nonexistent_name(right: str, wrong: str) -> None:
    assert (len(list(missing_in_page(right))), len(list(missing_in_page(wrong)))) == (0, 1)


def test_a_missing_file_or_heading_breaks_a_link(tmp_path: Path) -> None:
    (tmp_path / "login.md").write_text("# The `login` file, 0.2\n## Limits\n## Limits\n```sh\n# Comment\n```\n")
    working = ["login.md#the-login-file-02", "login.md#limits-1", "#start", "https://example.com/#top"]
    broken = ["logout.md", "login.md#limits-2", "login.md#comment", "#limits"]
    page = tmp_path / "page.md"
    page.write_text("# Start\n" + "".join(f"[two\nlines]({link})\n" for link in working + broken))
    assert list(broken_links(page)) == broken


def test_docs_check_reports_a_path_that_no_longer_exists() -> None:
    text = "See kcli/cli.py, kcli/changes/journal and kcli/common/undoing.py. Not ~/kcli/data, tests/NAME or kcli/*.py."
    assert missing_paths([text]) == ["kcli/common/undoing.py"]


@pytest.mark.parametrize(
    ("page", "end"),
    [
        ("README.md", "kcli cluster down"),
        ("docs/installation.md", None),
        ("docs/tutorial.md", None),
        ("CONTRIBUTING.md", None),
    ],
)
def test_the_first_commands_can_be_pasted_into_zsh(page: str, end: str | None) -> None:
    """By default, zsh has no comments at its prompt, and rejects a pattern such as .[sql] that matches no file."""
    lines = [line for block in code_blocks((ROOT / page).read_text(), "sh", "shell") for line in block.splitlines()]
    first_lines = lines[: lines.index(end)] if end else lines
    assert first_lines
    assert [line for line in first_lines if set("#[*?") & set(SHELL_STRING.sub("", line))] == []


def test_links_stay_within_the_site() -> None:
    """The site built by `make docs` has only the pages and the files in docs/ and schemas/.

    Mention other files by path, without a link.
    """
    addresses = [(page, urlsplit(link)) for page in PAGES for link in links(page.read_text())]
    targets = {
        (page.parent / address.path).resolve() for page, address in addresses if address.path and not address.scheme
    }
    files = {path.resolve() for path in (*PAGES, *ROOT.glob("docs/**/*.*"), *ROOT.glob("schemas/**/*.*"))}
    assert targets - files == set()


def test_the_index_lists_every_page() -> None:
    index = ROOT / "docs" / "README.md"
    indexes = [index, ROOT / "docs" / "reference" / "commands" / "README.md"]
    listed = {(page.parent / urlsplit(link).path).resolve() for page in indexes for link in links(page.read_text())}
    assert [page.name for page in PAGES if page != index and page.resolve() not in listed] == []


def test_every_environment_variable_is_documented() -> None:
    """Variables are found by kcli's prefix, and where the code looks up a literal name."""
    source = "\n".join(
        text for path, text in mentions.sources().items() if path.relative_to(ROOT).parts[0] in ("kcli", "server")
    )
    variables = {"".join(groups) for groups in VARIABLE.findall(source)}
    page = (ROOT / "docs" / "reference" / "environment-variables.md").read_text()
    assert {"KCLI_CONTEXT", "NO_COLOR", "XDG_STATE_HOME"} <= variables
    assert variables - {text.partition("=")[0] for text in quoted(page)} == set()


def test_every_special_exit_code_in_the_help_is_documented() -> None:
    reference = ROOT / "docs" / "reference"
    commands = {page.stem for page in reference.glob("commands/*.md") if SPECIAL_EXIT_CODE.search(page.read_text())}
    documented = {text.split()[0] for text in quoted((reference / "exit-codes.md").read_text())}
    assert {"lag", "perf"} <= commands
    assert commands - {ALIASES.get(name, name) for name in documented} == set()


def test_architecture_page_lists_every_package() -> None:
    section = (ROOT / "ARCHITECTURE.md").read_text().partition("## The packages")[2].partition("\n## ")[0]
    parents = (ROOT / "kcli", ROOT / "server", ROOT / "server" / "kcli_server")
    packages = {path.parent.name for parent in parents for path in parent.glob("*/__init__.py")}
    assert packages - set(quoted(section)) == set()


def test_each_make_target_is_in_the_help_or_in_the_table_of_campaigns() -> None:
    makefile = (ROOT / "Makefile").read_text()
    (targets,) = re.findall(r"^\.PHONY: (.*)", makefile, re.MULTILINE)
    table = (ROOT / "docs/internals/tests.md").read_text().partition("## Campaigns and benchmarks")[2].split("\n## ")[0]
    in_help = re.findall(r"^##   ([a-z-]+) ", makefile, re.MULTILINE)
    assert sorted(in_help + re.findall(r"^\| `make ([a-z-]+)`", table, re.MULTILINE)) == sorted(targets.split())
