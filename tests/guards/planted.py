"""A bug for each guard of the commands, and the tests that catch it. `make guard-mutants` plants them."""

from typing import NamedTuple


class GuardBug(NamedTuple):
    """`new` replaces `old`, which must occur in `file` exactly once.

    harm   what a user would see
    tests  pytest's ids of tests or of small files; one of them must fail
    """

    name: str
    file: str
    old: str
    new: str
    harm: str
    tests: tuple[str, ...]


PIN_TESTS = "tests/unit/kcli/client/connection/test_cluster_pin.py"

PINNED_CLUSTER = (
    GuardBug(
        name="any-cluster-passes-the-pin",
        file="kcli/client/connection/cluster_pin.py",
        old="raise ClusterChanged(address, self.cluster_id, reported_id)",
        new="self.cluster_id = reported_id",
        harm="a command continues at another cluster",
        tests=(PIN_TESTS,),
    ),
    GuardBug(
        name="admin-connections-are-not-identified",
        file="kcli/client/admin/broker_connections.py",
        old="        if connection.is_identified:",
        new="        if True:",
        harm="the first request after a reconnect changes another cluster",
        tests=(PIN_TESTS,),
    ),
    GuardBug(
        name="producer-connections-are-not-identified",
        file="kcli/client/pipeline/broker_connection.py",
        old="if pin and pin.cluster_id and not is_identified:",
        new="if False:",
        harm="records go to the cluster that has taken a broker's address",
        tests=(PIN_TESTS,),
    ),
    GuardBug(
        name="the-monitor-does-not-pass-on-its-pin",
        file="kcli/monitor/command_process.py",
        old="variables[PINNED] = pin.cluster_id",
        new="pass",
        harm="a button changes another cluster than the page shows",
        tests=("tests/unit/kcli/monitor/test_another_cluster.py",),
    ),
)

# Read-only and protected contexts, and dry runs.
PROTECTION: tuple[GuardBug, ...] = ()

# Plans of reassignments, can-stop.
PLANNING: tuple[GuardBug, ...] = ()

# Running reassignments, and their throttles.
MOVING: tuple[GuardBug, ...] = ()

# Confirmations, journals and undo.
CHANGES: tuple[GuardBug, ...] = ()

BUGS = (*PINNED_CLUSTER, *PROTECTION, *PLANNING, *MOVING, *CHANGES)
