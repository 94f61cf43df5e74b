"""The parts of `make release-check` are together the whole, and each knows its inputs."""

import re
from collections import defaultdict
from functools import cache

import pytest
import yaml

from tests.campaigns.release_check.inputs import TEST_FILE, is_input
from tests.campaigns.release_check.parts import PARTS, select
from tests.support import ROOT

IMPORT = re.compile(r"^\s*(?:from ((?:tests|tools|benchmarks)[\w.]*) import (\([^)]*\)|.*)|import (tests[\w.]*))", re.M)


def test_each_split_command_has_all_of_its_shards_once():
    shards_by_command = defaultdict(list)
    for part in PARTS.values():
        before, *shard = re.split(r"--shard (\d+/\d+)", part.command)
        shards_by_command[before, *shard[1:]].append(shard[0] if shard else "1/1")
    for command, shards in shards_by_command.items():
        assert shards == [f"{number}/{len(shards)}" for number in range(1, len(shards) + 1)], command


@pytest.mark.parametrize(
    ("module", "entry_point"),
    [("reassignments", r'"--only", choices=\[(.*?)\]'), ("differential", r"DEFAULT_SEED_COUNTS = \{(.*?)\}")],
)
def test_each_section_of_a_campaign_has_a_part(module, entry_point):
    sections = re.search(entry_point, (ROOT / "tests/campaigns" / module / "__main__.py").read_text())[1]
    commands = " ".join(part.command for part in PARTS.values())
    assert {*re.findall(rf"\.{module} --only (\w+)", commands)} == {*re.findall(r'"(\w+)"', sections)}


def test_each_campaign_that_the_tests_leave_out_has_a_part():
    sources = "".join(path.read_text() for path in (ROOT / "tests/campaigns").glob("*/test_*.py"))
    modules = re.findall(r'^@pytest\.mark\.campaign\n.*?"(tests\.campaigns\.[\w.]+)"', sources, re.M | re.S)
    assert len(modules) >= 5
    assert {*modules} <= {word for part in PARTS.values() for word in part.command.split()}


def test_the_nightly_workflow_runs_each_part_once():
    """It has a job on real Windows instead of Wine."""
    jobs = yaml.safe_load((ROOT / ".github/workflows/campaigns.yml").read_text())["jobs"]
    names = [name for words in jobs["release-check"]["strategy"]["matrix"]["parts"] for name in select(words.split())]
    assert sorted([*names, "windows"]) == sorted(PARTS)


def test_a_part_is_selected_by_its_name_or_its_first_words():
    assert [*select(["moves-plans-2", "lint"])] == ["lint", "moves-plans-2"]
    assert {*select(["differential"])} > {*select(["differential-logs"])} > set()
    assert select(["move"]) == {}


@pytest.mark.parametrize(
    ("path", "suites"),
    [
        ("kcli/cli.py", {name.partition("-")[0] for name in PARTS}),
        ("tests/support/waiting.py", {name.partition("-")[0] for name in PARTS}),
        ("tests/unit/kcli/text/test_tables.py", {"lint", "tests", "macos"}),
        ("tests/campaigns/chaos/test_gaps.py", {"lint", "tests", "macos"}),
        ("tests/campaigns/last_release/intended.toml", {"lint", "docs", "tests", "macos", "last"}),
        ("CHANGELOG.md", {"lint", "docs", "tests", "macos", "last"}),
        ("SECURITY.md", {"lint", "docs", "tests", "macos"}),
    ],
)
def test_an_edit_repeats_the_suites_that_it_can_affect(path, suites):
    assert {name.partition("-")[0] for name, part in PARTS.items() if is_input(path, part)} == suites


def files_of(module):
    path = module.replace(".", "/")
    return [file for file in (f"{path}.py", f"{path}/__init__.py") if (ROOT / file).is_file()]


@cache
def imported_files(file):
    modules = []
    for package, names, module in IMPORT.findall((ROOT / file).read_text()):
        modules += [module] if module else [package, *(f"{package}.{name}" for name in re.findall(r"\w+", names))]
    return {imported for module in modules for imported in files_of(module)}


@pytest.mark.long
def test_all_that_a_part_imports_is_among_its_inputs():
    test_files = [path.relative_to(ROOT).as_posix() for path in (ROOT / "tests").rglob("test_*.py")]
    missing = {}
    for name, part in PARTS.items():
        modules = re.findall(r"python -m (\S+)", part.command)
        files = {file for module in modules for file in files_of(module) + files_of(f"{module}.__main__")}
        files |= {file for file in test_files if TEST_FILE.fullmatch(file) and file.startswith(part.tests)}
        while new_files := {imported for file in files for imported in imported_files(file)} - files:
            files |= new_files
        if others := sorted(file for file in files if not is_input(file, part)):
            missing[name] = others
    assert missing == {}
