"""Advice works: after the commands of a finding have run, `kcli doctor` no longer reports it.

The commands for dead-letter topics need a real broker:
tests/integration/kcli/doctor/test_doctor_dead_letters.py runs them.
"""

import copy
import json
import shutil
from pathlib import Path

import pytest

from kcli.doctor.plan import CHECKS
from tests.support import ROOT
from tests.support.fake_admin.world import Script, World, run
from tests.support.golden_files import datadriven

GOLDEN_TEXTS = sorted(
    path for path in (ROOT / "tests/golden/doctor").glob("*.txt") if path.stem not in ("capacity", "command")
)
# These commands only show details, or affect only future records.
NOT_A_REMEDY = {
    "--describe",
    "describe",
    "status",
    "lag",
    "log-dirs",
    "broker-api-versions",
    "message.timestamp.type=LogAppendTime",
}
PLANNERS = {"balance", "drain", "set-rf"}
UNREAD = """broker 1
topic orders 1:1:1
log orders 0 0 100 1700000000000 1000
group app Classic consumer Empty
commit app orders 0 10
set orders retention.ms=3600000
"""
BAD_CASES = {
    "records that expired hours ago": ("retention", UNREAD + "now 1700018000000"),
    "records that expired a year ago": ("retention", UNREAD + "now 1731536000000"),
    "one replica beside a dead broker": ("replication", "broker 1 2 3\nbroker 3 gone\ntopic orders 1:1:1"),
    "a dead broker with replicas": ("brokers", "broker 1 2 3\nbroker 3 gone\ntopic orders 1:13:1"),
}


def findings(world: World, home: Path, *checks: str) -> list[dict]:
    output, _, _ = run(["doctor", *checks, "--output", "json"], world, home)
    return json.loads(output)["findings"]


def follow_advice(finding: dict, world: World, home: Path) -> None:
    world = copy.deepcopy(world)
    world.steps = 3
    for _, *words in finding["commands"]:
        if PLANNERS & {*words}:
            words += ["--yes", "--interval", "1"]
            for partition in [*world.moves]:  # a planner tells the user to wait for them
                world.finish(partition)
        output, errors, exit_code = run([*words, "--bootstrap-server", "host1:9092"], world, home)
        is_remedy = NOT_A_REMEDY.isdisjoint(words)
        assert exit_code == 0 or (output and not is_remedy), (words, output, errors)
    if is_remedy:
        remaining = findings(world, home, finding["check"])
        assert finding["message"] not in [later["message"] for later in remaining], finding["commands"]


@pytest.mark.parametrize("path", GOLDEN_TEXTS, ids=lambda path: path.stem)
def test_the_advice_in_the_golden_texts_works(path: Path, tmp_path: Path) -> None:
    script = Script(tmp_path / "home")
    (tmp_path / "home").mkdir()
    followed = []
    for line in datadriven.commands(path):
        if not line.startswith("kcli doctor") or "--" in line:
            script(line)
            continue
        checks = [word for word in line.split() if word in CHECKS]
        for finding in findings(script.world, tmp_path / "home", *checks):
            if finding["commands"] and finding["commands"] not in followed:
                followed.append(finding["commands"])
                follow_advice(finding, script.world, shutil.copytree(tmp_path / "home", tmp_path / str(len(followed))))
    assert followed


@pytest.mark.parametrize("case", BAD_CASES)
def test_the_advice_for_a_bad_case_works(case: str, tmp_path: Path) -> None:
    check, cluster = BAD_CASES[case]
    script = Script(tmp_path)
    script(cluster)
    [finding] = findings(script.world, tmp_path, check)
    follow_advice(finding, script.world, tmp_path)
