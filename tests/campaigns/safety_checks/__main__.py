"""Plants the bugs of `planted.py`, one at a time, and runs the tests that must catch each.

    python -m tests.campaigns.safety_checks             # all
    python -m tests.campaigns.safety_checks NAME ...    # these

The bugs are planted in a copy of the source, so that they reach the processes that tests start, too. The exit code is 1
if a bug survives, or if its tests also fail without it.
"""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterable
from importlib.util import cache_from_source
from pathlib import Path

import pytest

from tests.campaigns.safety_checks.planted import BUGS, GuardBug
from tests.support import ROOT
from tests.support.project.planting import mutated
from tests.support.shards import add_shard_option

COPIED = ("kcli", "server", "tests", "tools", "benchmarks", "schemas", "docs")


def copy_source(copy: Path) -> None:
    for name in COPIED:
        shutil.copytree(ROOT / name, copy / name)
    shutil.copy(ROOT / "pyproject.toml", copy)
    # Tests put only the root on the path of their processes.
    for package in (copy / "server").glob("kcli_*"):
        (copy / package.name).symlink_to(package)


def run_tests(copy: Path, tests: Iterable[str]) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "pytest", "--exitfirst", "--quiet", "--tb=no", *tests]
    environment = {**os.environ, "PYTHONPATH": str(copy)}
    return subprocess.run(command, cwd=copy, env=environment, capture_output=True, text=True, check=False)


def write_source(path: Path, text: str) -> None:
    """Write a source file and delete its bytecode, which a same-size change within one second would not invalidate."""
    path.write_text(text)
    Path(cache_from_source(str(path))).unlink(missing_ok=True)


def is_caught(copy: Path, bug: GuardBug) -> bool:
    path = copy / bug.file
    original = path.read_text()
    write_source(path, mutated(bug))
    result = run_tests(copy, bug.tests)
    write_source(path, original)
    if result.returncode not in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED):
        sys.exit(f"{bug.name}: its tests cannot run\n{result.stdout}{result.stderr}")
    return result.returncode == pytest.ExitCode.TESTS_FAILED


def say(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.campaigns.safety_checks", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="only these bugs")
    add_shard_option(parser)
    arguments = parser.parse_args()
    bugs_by_name = {bug.name: bug for bug in BUGS}
    if unknown := [name for name in arguments.names if name not in bugs_by_name]:
        parser.error(f"no bug is called {unknown[0]}; they are {', '.join(bugs_by_name)}")
    bugs = arguments.shard.select(bugs_by_name[name] for name in arguments.names or bugs_by_name)
    with tempfile.TemporaryDirectory(prefix="kcli-guards-") as directory:
        copy = Path(directory)
        copy_source(copy)
        without_bugs = run_tests(copy, dict.fromkeys(test for bug in bugs for test in bug.tests))
        if without_bugs.returncode:
            sys.exit(f"The tests fail without any bug:\n{without_bugs.stdout}{without_bugs.stderr}")
        caught_count = 0
        for bug in bugs:
            was_caught = is_caught(copy, bug)
            caught_count += was_caught
            say(f"caught    {bug.name}" if was_caught else f"SURVIVED  {bug.name}: {bug.harm}")
    say(f"{caught_count} of {len(bugs)} caught")
    return 0 if caught_count == len(bugs) else 1


if __name__ == "__main__":
    sys.exit(main())
