"""The parts of `make release-check`, with the quick ones first.

The minutes are estimates for an idle machine with two cores. Split a part further if it takes more than about 15.
"""

import shlex
import shutil
from collections.abc import Callable, Sequence
from typing import NamedTuple

import pytest

from tests.campaigns.portable import wine
from tests.campaigns.safety_checks.planted import BUGS
from tests.campaigns.smoke import CHAOS_SEED, need_kafka
from tests.kubernetes.programs import need_downloads
from tests.support.machines import hosts, image
from tests.support.running.browser import find_chromium
from tests.support.thorough import FIRST_SEED


class ReleasePart(NamedTuple):
    """A command that must exit with 0, and print no line that begins with SKIPPED.

    reads           the beginnings of the paths of the pages and other suites' files that it needs (`inputs.py`)
    tests           the beginnings of the paths of the test files that it runs
    requirement     calls `pytest.skip` if this machine cannot run it
    expected_skips  a regular expression for the skipped tests that another part runs
    """

    command: str
    minutes: int
    reads: tuple[str, ...] = ()
    tests: tuple[str, ...] = ()
    requirement: Callable[[], object] = lambda: None
    expected_skips: str = ""


def need_wine() -> None:
    for name, advice in wine.HOW_TO_INSTALL.items():
        if not shutil.which(name, path=wine.ENVIRONMENT["PATH"]):
            pytest.skip(f"There is no {name} here. {advice}")


def split(name: str, total: int, part: ReleasePart) -> dict[str, ReleasePart]:
    """Split a part into shards. Its minutes are those of one shard, and its command has {shard} for the option."""
    return {
        f"{name}-{number}": part._replace(command=part.command.format(shard=f"--shard {number}/{total}"))
        for number in range(1, total + 1)
    }


def campaign(module: str, minutes: int, reads: Sequence[str] = (), **fields: object) -> ReleasePart:
    """Return the part that runs a module of tests/campaigns; `module` is followed by its options."""
    package = module.split()[0].partition(".")[0]
    command = f"python -m tests.campaigns.{module}"
    return ReleasePart(command, minutes, (f"tests/campaigns/{package}", *reads), **fields)


def thorough_tests(arguments: str, minutes: int, **fields: object) -> ReleasePart:
    """Return the part that runs default and long tests with all seeds, but not the tests that start a campaign."""
    options = f"-m 'not campaign' -rfEs --timeout 360 {arguments}"
    return ReleasePart(f"env THOROUGH=1 {MAKE} pytest PYTEST_OPTIONS={shlex.quote(options)}", minutes, **fields)


MAKE = "make --no-print-directory"
EVERYTHING = ("",)
# The simulated cluster and its commands, on which several campaigns build.
STAGE = ("tests/campaigns/interrupted_changes/", "tests/campaigns/degraded_cluster/")
GUIDES = ("docs/guides/", "tests/campaigns/maintenance_guides.py")
TEST_DATA = ("README.md", "docs/", "tests/golden/", "tests/conformance/", *GUIDES, *STAGE)
RECORDINGS = ("tests/golden/records/", "tests/golden/failures/", "tests/golden/walks/")
LINKS = ("tests/campaigns/bad_links/", *STAGE)
BENCHMARKS = ("benchmarks/", *LINKS)
GUARD_TESTS = tuple(sorted({test.partition("::")[0] for bug in BUGS for test in bug.tests}))

# Each directory of tests with its shards, the minutes of one, and what it reads. `tests-other` has the remaining files.
TEST_DIRECTORIES = {
    "unit": (2, 4, TEST_DATA),
    "integration": (1, 10, TEST_DATA),
    "sim": (3, 4, ("docs/reference/",)),
    "conformance": (2, 4, TEST_DATA),
    "campaigns": (2, 10, EVERYTHING),
}
OTHER_TESTS = " ".join(["tests", *(f"--ignore tests/{name}" for name in TEST_DIRECTORIES)])
TEST_PARTS = {"tests-other": thorough_tests(OTHER_TESTS, 5, tests=EVERYTHING)}
for directory, (shard_count, shard_minutes, data) in TEST_DIRECTORIES.items():
    tests = thorough_tests(f"tests/{directory} {{shard}}", shard_minutes, reads=data, tests=(f"tests/{directory}/",))
    TEST_PARTS |= split(f"tests-{directory}", shard_count, tests)

PARTS = {
    "lint": ReleasePart(f"{MAKE} lint", 3, tests=EVERYTHING),
    "docs": ReleasePart(f"{MAKE} docs", 1, EVERYTHING),
    "demo": ReleasePart("python -m tools.demo", 1),
    "sim-mutants": ReleasePart("python -m tests.sim.mutants", 2, ("tests/sim/",)),
    **TEST_PARTS,
    # Its check for outdated entries of intended.toml needs the differences of the whole campaign.
    "last-release": campaign("last_release", 20, ("CHANGELOG.md", "tests/conformance/", *STAGE)),
    **split(
        "guard-mutants",
        2,
        campaign("safety_checks {shard}", 5, (*TEST_DATA, "tests/campaigns/reassignments/"), tests=GUARD_TESTS),
    ),
    **split("interrupted-changes", 6, campaign("interrupted_changes {shard}", 8)),
    **split("degraded-cluster", 4, campaign("degraded_cluster {shard}", 3, STAGE)),
    "older-versions": campaign("degraded_cluster.older_versions", 4, STAGE),
    "cluster-states": campaign("cluster_states", 2, STAGE),
    "slow-responses": campaign("bad_links.slow_responses", 5, STAGE),
    # Every tenth seed has a larger cluster. A number of shards that has no common factor with 10 spreads them evenly.
    **split("moves-plans", 3, campaign("reassignments --only plans {shard}", 6)),
    **split("moves-maintenance", 3, campaign("reassignments --only maintenance {shard}", 4)),
    "moves-reports": campaign("reassignments --only reports", 2),
    "moves-guard": campaign("reassignments --only guard", 1),
    # The same holds for the 19 entries of the simulator's mix of worlds.
    **split("sim-worlds", 5, ReleasePart("python -m tests.sim --seeds 2000 {shard}", 4)),
    "fuzz": campaign("fuzz_kernels", 11),
    "chaos-faults": campaign(f"chaos --seconds 540 {CHAOS_SEED}", 11),
    "chaos-cloning": campaign(f"chaos.cloning --seed {FIRST_SEED}", 6),
    "chaos-copying": campaign(f"chaos.copying {CHAOS_SEED}", 3),
    "chaos-exactly-once": campaign(f"chaos.exactly_once {CHAOS_SEED}", 2),
    "chaos-manifests": campaign(f"chaos.manifests {CHAOS_SEED}", 2),
    "chaos-moving": campaign(f"chaos.moving {CHAOS_SEED}", 3),
    "chaos-apply": campaign(f"chaos.moving --apply {CHAOS_SEED}", 1),
    **split(
        "conformance",
        7,
        ReleasePart(
            "python -m tests.conformance {shard}",
            12,
            ("tests/conformance/", "docs/guides/test-in-other-languages.md", *RECORDINGS),
            requirement=need_kafka,
        ),
    ),
    "differential-controller": campaign("differential --only controller", 1, requirement=need_kafka),
    "differential-groups": campaign("differential --only groups", 1, requirement=need_kafka),
    **split("differential-logs", 4, campaign("differential --only logs {shard}", 3, requirement=need_kafka)),
    **split(
        "kafka-releases",
        5,
        campaign(
            "kafka_releases {shard}",
            7,
            (
                "tests/campaigns/cluster_states/",
                "tests/campaigns/unfenced_broker.py",
                "tests/campaigns/shared_groups.py",
                *GUIDES,
                *LINKS,
            ),
            requirement=need_kafka,
        ),
    ),
    "degraded-kafka": campaign("degraded_cluster.releases", 2, STAGE, requirement=need_kafka),
    "calibration": ReleasePart("python -m benchmarks.calibration", 12, BENCHMARKS, requirement=need_kafka),
    "bench": ReleasePart("python -m benchmarks --smoke", 5, BENCHMARKS),
    "paced-producer": ReleasePart("python -m benchmarks.paced_producer --smoke", 1, BENCHMARKS),
    # The part `lint` has run the linters. Whatever the imitation skips, the parts `tests` have run on Linux.
    **split(
        "macos",
        2,
        ReleasePart(
            f"{MAKE} --assume-old lint macos PYTEST_OPTIONS='{{shard}}'", 8, tests=EVERYTHING, expected_skips="."
        ),
    ),
    "portable": campaign("portable", 2, tests=("tests/portable/",), expected_skips="about Windows"),
    "windows": campaign(
        "portable --wine",
        10,
        ("README.md",),
        tests=("tests/portable/",),
        requirement=need_wine,
        expected_skips="need PowerShell",
    ),
    "browser": ReleasePart(
        "python -m pytest -rfEs --timeout 600 tests/browser", 4, tests=("tests/browser/",), requirement=find_chromium
    ),
    "kubernetes": ReleasePart(
        "python -m pytest -rfEs tests/kubernetes", 4, ("docs/guides/",), ("tests/kubernetes/",), need_downloads
    ),
    **split(
        "hosts",
        2,
        ReleasePart(
            "python -m pytest -rfEs tests/hosts {shard}",
            10,
            ("docs/guides/",),
            ("tests/hosts/",),
            hosts.need_privileges,
        ),
    ),
    "containers": ReleasePart(
        "python -m pytest -rfEs tests/containers", 2, ("README.md",), ("tests/containers/",), image.need_privileges
    ),
}


def select(names: Sequence[str]) -> dict[str, ReleasePart]:
    """Return the parts with these names, and those whose names begin with these words."""
    beginnings = tuple(f"{name}-" for name in names)
    return {name: part for name, part in PARTS.items() if f"{name}-".startswith(beginnings)}
