"""The recipes of docs/internals/development.md, followed on a copy of the repository with the code that they show."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support import ROOT
from tests.support.project.pages import code_blocks
from tests.support.project.schemas import format_schema

pytestmark = pytest.mark.long

GUIDE = "".join((ROOT / "docs/internals" / page).read_text() for page in ("development.md", "tests.md"))
SCHEMA = {
    "$schema": "https://json-schema.org/draft/2020-12/schema",
    "title": "kcli brokers-count --output json",
    "type": "object",
    "required": ["brokers"],
    "additionalProperties": False,
    "properties": {"brokers": {"type": "integer"}},
}
# This continues the golden text of the guide, whose cluster has three brokers.
MORE_GOLDEN_TEXT = """
rack 1 East
----
ok

kcli brokers-count --without-rack
----
2

kcli brokers-count --rack East --without-rack
----
! Option "[rack]" can't be used with option "[without-rack]"
! Try 'kcli brokers-count --help'.
exit 1

kcli doctor rack-names
----
warning   rack-names: The rack of broker 1 is not in lowercase.
          Change broker.rack, and restart.
1 warning; 1 check of 3 brokers.
exit 2
"""
GOLDEN_TEXT_OF_ACTION = """broker 1 2
topic orders 2:12:12 1:12:12
----
ok

terminal kcli topics leaders orders --broker 2
----
Broker 2 leads orders-0.

kcli topics leaders orders --broker 1 --json
----
{
  "leaders": {
    "orders-1": 1
  }
}

kcli topics leaders ordres
----
Error while executing topic command : Topic 'ordres' does not exist as expected
! Did you mean orders?
exit 1

kcli topics delete orders --broker 1
----
! Option "[broker]" can't be used with option "[delete]"
! Try 'kcli topics delete --help'.
exit 1
"""
# The tests that apply a rule to every command, every action and every doctor check.
TESTS_OF_ALL_COMMANDS = (
    "tests/unit/kcli/command_line/test_actions.py",
    "tests/unit/kcli/command_line/test_help.py",
    "tests/campaigns/degraded_cluster/test_campaign.py::test_every_action_and_subcommand_has_a_line",
    "tests/unit/kcli/test_cli.py::test_the_readme_lists_every_command_once",
    "tests/unit/kcli/commands/doctor/test_command.py::test_doctor_checks_reference_lists_every_check_once",
)


def recipe(heading: str, language: str = "python") -> list[str]:
    """The code blocks below a heading of the guide."""
    (section,) = re.findall(rf"^###? {re.escape(heading)}\n(.*?)^##", GUIDE, re.MULTILINE | re.DOTALL)
    return code_blocks(section, language)


def insert_before(path: Path, anchor: str, text: str) -> None:
    before, after = path.read_text().split(anchor)
    path.write_text(f"{before}{text}{anchor}{after}")


def add_command_with_options(copy: Path) -> None:
    (module,) = recipe("Add a command")
    (with_options,) = recipe("Add an option")
    imports, _ = module.split("@click.command")
    (copy / "kcli/commands/brokers_count.py").write_text(imports + with_options)
    insert_before(copy / "kcli/cli.py", '"history": "', '"brokers-count": "Count the brokers of a cluster.",\n')
    insert_before(copy / "docs/reference/overview.md", "`brokers`, `lag`", "`brokers-count`, ")
    (copy / "schemas/output/brokers-count.schema.json").write_text(format_schema(SCHEMA))
    insert_before(copy / "tests/campaigns/degraded_cluster/lines.py", 'Line("topics --list"', 'Line("brokers-count"),')
    (golden_text,) = recipe("Golden tests", language="")
    (copy / "tests/golden/brokers_count").mkdir()
    (copy / "tests/golden/brokers_count/all.txt").write_text(golden_text + MORE_GOLDEN_TEXT)


def add_action(copy: Path) -> None:
    request, declaration, option, module, line = recipe("Add an action")
    package = copy / "kcli/commands/topics"
    insert_before(package / "request.py", "class ListRequest", f"{request}\n\n")
    insert_before(package / "__init__.py", "ACTIONS = {", "from kcli.commands.topics.request import LeadersRequest\n")
    insert_before(package / "__init__.py", '"delete": options.Action(', declaration)
    insert_before(package / "__init__.py", "@options.dry_run", option)
    insert_before(package / "__init__.py", "    kcli topics undo\n", "    kcli topics leaders orders\n")
    (package / "leaders.py").write_text(module)
    (part,) = recipe("Add an action", language="json")
    insert_before(copy / "schemas/output/topics.schema.json", '{ "$ref": "#/$defs/history" }', f"{part},")
    insert_before(copy / "tests/campaigns/degraded_cluster/lines.py", 'Line("topics --list"', f"{line},")
    (copy / "tests/golden/topics/leaders.txt").write_text(GOLDEN_TEXT_OF_ACTION)


def add_doctor_check(copy: Path) -> None:
    function, table_entry = recipe("Add a check to `kcli doctor`")
    insert_before(copy / "kcli/doctor/plan/balance.py", "def racks(", f"{function}\n\n")
    insert_before(copy / "kcli/doctor/plan/__init__.py", '"racks": Check(', table_entry)
    insert_before(copy / "docs/reference/doctor-checks.md", "| `racks` |", "| `rack-names` | Racks in uppercase. |\n")


def run_pytest(copy: Path, *args: str) -> None:
    line = [sys.executable, "-m", "pytest", "--quiet", "--basetemp", copy / "tmp", *args]
    result = subprocess.run(line, cwd=copy, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def test_command_action_and_doctor_check_added_as_the_developer_guide_shows_pass_the_tests(tmp_path: Path) -> None:
    for directory in ("kcli", "docs", "schemas", "tests", "tools"):
        shutil.copytree(ROOT / directory, tmp_path / directory, symlinks=True)
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    add_command_with_options(tmp_path)
    add_action(tmp_path)
    add_doctor_check(tmp_path)

    run_pytest(tmp_path, "tests/test_reference.py", "--rewrite")
    golden_test = "tests/golden/test_commands.py::test_command_output_matches_its_golden_file[{}]"
    golden_tests = map(golden_test.format, ("brokers_count/all", "topics/leaders", "topics/usage"))
    run_pytest(tmp_path, *golden_tests, *TESTS_OF_ALL_COMMANDS)
    assert "`--rack RACK`" in (tmp_path / "docs/reference/commands/brokers-count.md").read_text()
