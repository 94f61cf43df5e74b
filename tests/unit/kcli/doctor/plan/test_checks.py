"""Doctor checks that golden tests cannot cover: connection problems, clocks, and comparisons of two snapshots."""

from collections.abc import Mapping

import pytest

from kcli.client.model import Broker, Cluster, Partition, Reassignment, Topic, TopicDescription, TopicPartition
from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.client.model.nodes import Quorum, QuorumReplica
from kcli.doctor import plan as doctor
from kcli.doctor import processes, render
from kcli.doctor.model import (
    CRITICAL,
    NO_NAME,
    NO_RESPONSE,
    NOT_AUTHENTICATED,
    TOO_SLOW,
    WARNING,
    BrokerProcess,
    ClockReading,
    ConnectionProblem,
    DiskSpace,
    EarlierSnapshots,
    GroupProgress,
    LocalMachine,
    ResourceUse,
    Snapshot,
    UnreadPartition,
)
from kcli.doctor.plan.capacity import HOUR_MS, LogDirectoryKey, measure_disk_space
from kcli.report import printable
from kcli.text.shell_commands import line

NOW, DAY = 1_700_000_000_000, 86_400_000
ONE = Cluster("c", 1, (Broker(1, "kafka", 9092),))
TWO = Cluster("c", 1, (Broker(1, "kafka1", 9092), Broker(2, "localhost", 9093)))
HERE = {"localhost:29092": None}


def findings(check: str, **parts) -> list[str]:
    """Run one check on a snapshot. Return the severity and message of each finding, followed by each one's advice."""
    findings = doctor.run_checks(Snapshot(NOW, **parts), [check])
    texts = [(f"{finding.severity}: {finding.message}", finding) for finding in findings]
    texts += [(finding.advice or "", finding) for finding in findings]
    return [render.format_message(text, finding.facts) for text, finding in texts]


def test_an_advertised_host_is_quoted_in_the_suggested_rule() -> None:
    cluster = ONE._replace(brokers=(ONE.brokers[0]._replace(host="${HOST}"),))
    away = {1: ConnectionProblem(NO_NAME, "unknown host")}
    _, advice = findings("names", addresses=HERE, cluster=cluster, contact_problems=away)
    assert advice.endswith("--connect-to '${HOST}:9092=localhost:29092'")


def test_unresolvable_advertised_host_suggests_the_working_address() -> None:
    away = {1: ConnectionProblem(NO_NAME, "unknown host")}
    assert findings("names", addresses=HERE, cluster=ONE, contact_problems=away) == [
        "critical: Broker 1 advertises kafka:9092, but that hostname does not resolve on this machine.",
        "Set advertised.listeners=PLAINTEXT://localhost:29092 in its server.properties and restart it. "
        "Remote clients need an address that is reachable from their machines. "
        "Or add to kcli's commands: --connect-to kafka:9092=localhost:29092",
    ]
    assert findings("listeners", addresses=HERE, cluster=ONE, contact_problems=away) == []


def test_a_broker_must_not_advertise_localhost_to_other_machines() -> None:
    away = {2: ConnectionProblem(NO_RESPONSE, "refused")}
    assert findings("listeners", addresses={"kafka1:9092": None}, cluster=TWO, contact_problems=away) == [
        "critical: Broker 2 advertises localhost:9093, but does not respond there.",
        "This is a loopback address. Set advertised.listeners in its server.properties to the broker's hostname. "
        "For --proxy and --connect-to, see docs/guides/connecting.md, 'Tunnels'.",
    ]


def test_one_bad_bootstrap_address_among_several_is_a_warning() -> None:
    addresses = {
        "a:9092": None,
        "b:9092": ConnectionProblem(NO_NAME, "unknown host"),
        "c:9092": ConnectionProblem(NO_RESPONSE, "refused"),
    }
    assert findings("names", addresses=addresses, cluster=TWO)[0].startswith(
        "warning: The hostname of bootstrap server b:9092"
    )
    assert findings("listeners", addresses=addresses, cluster=TWO)[0].startswith("warning: Bootstrap server c:9092")


def test_bootstrap_addresses_of_different_clusters_are_reported() -> None:
    addresses = {"a:9092": None, "b:9092": None}
    assert findings("listeners", addresses=addresses, clusters={"a:9092": "x", "b:9092": "x"}) == []
    clusters = {"a:9092": "x", "b:9092": "y"}
    assert findings("listeners", addresses=addresses, clusters=clusters)[0].endswith("a:9092 of x, b:9092 of y")


def test_every_check_reports_the_cause_if_no_broker_responds() -> None:
    trouble = ConnectionProblem(NO_RESPONSE, "No broker answers at a:9092", "Start it.")
    assert findings("disks", addresses={"a:9092": trouble}) == ["critical: No broker answers at a:9092.", "Start it."]


def test_authentication_failure_is_reported_with_its_reason() -> None:
    trouble = ConnectionProblem(
        NOT_AUTHENTICATED, "Authentication at a:9092 failed: invalid {credentials}", "Change ${it}."
    )
    assert findings("login", addresses={"a:9092": trouble}) == [
        "critical: Authentication fails: Authentication at a:9092 failed: invalid {credentials}.",
        "Change ${it}.",
    ]


@pytest.mark.parametrize(("days", "severity"), [(30, None), (10, WARNING), (0.5, CRITICAL), (-1, CRITICAL)])
def test_certificates_that_expire_soon_are_reported(days: float, severity: str | None) -> None:
    findings = doctor.run_checks(Snapshot(NOW, certificates={1: NOW + round(days * DAY)}), ["login"])
    assert [finding.severity for finding in findings] == [severity] * bool(severity)


@pytest.mark.parametrize(
    ("ms", "sentence"),
    [
        (NOW + 100, None),
        (NOW + 65_000, "warning: The clock of controller 1 is 1m 0s ahead of this machine's clock."),
        (NOW - 60_000, "warning: The clock of controller 1 is 1m 0s behind this machine's clock."),
    ],
)
def test_the_clock_of_the_controller_is_compared_with_the_local_clock(ms: int, sentence: str | None) -> None:
    """The controller's time was read between two local readings, so any time between them counts as no skew."""
    assert findings("clocks", controller_clock=ClockReading(1, ms, NOW, NOW + 5_000))[:1] == [sentence] * bool(sentence)


def test_a_quorum_that_survives_no_further_failure_is_reported() -> None:
    clock = ClockReading(1, NOW, NOW, NOW)
    voters = tuple(QuorumReplica(node, "", 0, NOW, NOW - (60_000 if node == 3 else 0)) for node in (1, 2, 3))
    (sentence, _) = findings("quorum", controller_clock=clock, quorum=Quorum(1, 1, 0, voters, (), ()))
    assert (
        sentence == "warning: Down or lagging: controller 3, in a quorum of 3. If another controller fails, "
        "no metadata changes are possible."
    )
    assert findings("quorum", controller_clock=clock, quorum=Quorum(1, 1, 0, voters[:1], (), ())) == []


def test_dead_local_cluster_node_gives_one_finding_with_its_start_command() -> None:
    voters = tuple(QuorumReplica(node, "", 0, NOW, NOW - (60_000 if node == 3 else 0)) for node in (1, 2, 3))
    topic = Topic("orders", "id", (Partition(0, 1, (1, 2, 3), (1, 2)),))
    snapshot = Snapshot(
        NOW,
        cluster=Cluster("c", 1, tuple(Broker(node, "kafka", 9090 + node, fenced=node == 3) for node in (1, 2, 3))),
        topics=(TopicDescription(topic, (), 1, {}),),
        quorum=Quorum(1, 1, 0, voters, (), ()),
        controller_clock=ClockReading(1, NOW, NOW, NOW),
        start_commands={3: ("cluster", "start", "3")},
    )
    (finding,) = doctor.run_checks(snapshot, doctor.DEFAULT_CHECKS)
    assert render.finding_lines(finding, ("--context", "local")) == [
        "warning   brokers: Broker 3 is down and has replicas. It is out of sync in 1 partition. "
        "It is also a controller. If another controller fails, no metadata changes are possible.",
        "          Start it:",
        "          kcli cluster start 3",
    ]
    alone = doctor.run_checks(snapshot, ["quorum", "under-replicated"])
    assert [finding.check for finding in alone] == ["quorum", "under-replicated"]


@pytest.mark.parametrize(("end", "late"), [(-1, True), (9, True), (10, False)])
def test_a_controller_that_has_not_fetched_from_a_new_leader_may_be_down(end: int, late: bool) -> None:
    voters = (QuorumReplica(1, "", 10, NOW, NOW), QuorumReplica(2, "", end, -1, -1), QuorumReplica(3, "", 10, NOW, NOW))
    assert (
        bool(
            findings("quorum", controller_clock=ClockReading(1, NOW, NOW, NOW), quorum=Quorum(1, 1, 10, voters, (), ()))
        )
        == late
    )
    assert findings("quorum", quorum=Quorum(1, 1, 10, voters, (), ())) == []  # Kafka before 3.3 reports no times


def test_a_missing_active_controller_is_critical() -> None:
    assert findings("quorum", has_no_controller=True)[0].startswith("critical: No controller has responded.")


def disk(usable: int, logs: int = 0, path: str = "/data") -> LogDirectory:
    return LogDirectory(path, 0, (StoredReplica("t", 0, logs, 0, False),), 1000, usable)


def test_two_measurements_forecast_when_a_disk_is_full() -> None:
    def at(seen_ms: int, *directories: LogDirectory, rooms: Mapping[LogDirectoryKey, DiskSpace] = {}) -> Snapshot:
        return Snapshot(NOW, seen_ms, directories={1: directories}, earlier=EarlierSnapshots(disk_space=rooms))

    before = measure_disk_space(at(0, disk(510, 100)))
    assert doctor.run_checks(at(HOUR_MS, disk(510, 100), rooms=before), ["disks"]) == ()
    assert doctor.run_checks(at(60_000, disk(400, 210), rooms=before), ["disks"]) == ()  # a minute is too short
    (finding,) = doctor.run_checks(at(HOUR_MS, disk(500, 101), rooms=before), ["disks"])
    assert (finding.severity, finding.facts["left"], finding.facts["logs_grown"]) == (WARNING, 50 * HOUR_MS, 1)
    (finding,) = doctor.run_checks(
        at(HOUR_MS, disk(140, 800), rooms=measure_disk_space(at(0, disk(150, 790)))), ["disks"]
    )
    assert (finding.severity, finding.commands) == (CRITICAL, (("log-dirs",),))


def test_a_disk_that_brokers_share_is_reported_once() -> None:
    brokers = Cluster("c", 1, (Broker(1, "a", 1), Broker(2, "a", 2), Broker(3, "b", 3)))
    findings = doctor.run_checks(
        Snapshot(NOW, cluster=brokers, directories={broker_id: (disk(40),) for broker_id in (1, 2, 3)}), ["disks"]
    )
    assert [finding.facts["brokers"] for finding in findings] == [[1, 2], [3]]


def test_two_snapshots_show_whether_a_group_makes_progress() -> None:
    def at(seen_ms: int, offset: int, earlier: Snapshot | None = None) -> Snapshot:
        behind = UnreadPartition("t", 0, offset, 0, 100, is_old=True, since_ms=NOW - 3_600_000)
        return Snapshot(
            NOW,
            seen_ms,
            groups=(GroupProgress("g", "Stable", 1, {TopicPartition("t", 0): offset}, (behind,)),),
            earlier=EarlierSnapshots(earlier, earlier),
        )

    def is_stuck(snapshot: Snapshot) -> list[bool]:
        return ["making no progress" in check.message for check in doctor.run_checks(snapshot, ["groups"])]

    assert is_stuck(at(10_000, 5, at(0, 5))) == [True]
    assert is_stuck(at(10_000, 6, at(0, 5))) == [False]
    assert is_stuck(at(1_000, 5, at(0, 5))) == [False]  # it may not have committed yet


@pytest.mark.parametrize(
    ("earlier_offsets", "is_progress"), [({0: 4}, True), ({0: 6}, False), ({0: 5, 1: 9}, False), ({}, False)]
)
def test_only_an_offset_that_moves_forward_is_progress(earlier_offsets, is_progress) -> None:
    def at(seen_ms: int, offsets: dict[int, int], earlier: Snapshot | None = None) -> Snapshot:
        behind = UnreadPartition("t", 0, 5, 0, 100, is_old=True, since_ms=NOW - 3_600_000)
        committed = {TopicPartition("t", partition): offset for partition, offset in offsets.items()}
        group = GroupProgress("g", "Stable", 1, committed, (behind,))
        return Snapshot(NOW, seen_ms, groups=(group,), earlier=EarlierSnapshots(earlier, earlier))

    (finding,) = doctor.run_checks(at(10_000, {0: 5}, at(0, earlier_offsets)), ["groups"])
    assert (finding.advice.startswith("It is making progress"), finding.severity) == (is_progress, "warning")


def test_a_group_that_is_stuck_in_a_rebalance_is_reported() -> None:
    """A member that processes records and does not poll delays the rebalance by up to max.poll.interval.ms."""

    def at(seen_ms: int, state: str, offset: int, last: Snapshot | None = None) -> Snapshot:
        reader = GroupProgress(
            "g", state, 2, {TopicPartition("t", 0): offset}, (UnreadPartition("t", 0, offset, 0, 400),)
        )
        return Snapshot(NOW, seen_ms, groups=(reader,), earlier=EarlierSnapshots(last))

    before = at(0, "PreparingRebalance", 5)
    assert findings("groups", groups=before.groups, seen_ms=16_000, earlier=EarlierSnapshots(before)) == [
        "warning: Group 'g' has been rebalancing for 16 s and cannot consume until that finishes; its lag is 395 "
        "records.",
        "A rebalance waits up to max.poll.interval.ms for members that are too busy to poll. To list the members:",
    ]
    new = GroupProgress("new", "Assigning", 2)
    last = Snapshot(NOW, groups=(new,))
    sentence = findings("groups", groups=(new,), seen_ms=16_000, earlier=EarlierSnapshots(last))[0]
    assert sentence == "warning: Group 'new' has been rebalancing for 16 s and cannot consume until that finishes."
    for later in (at(16_000, "Stable", 5, before), at(16_000, "PreparingRebalance", 6, before)):
        assert doctor.run_checks(later, ["groups"]) == ()


def test_unread_records_past_their_retention_are_reported() -> None:
    late = GroupProgress(
        "g",
        "Stable",
        1,
        {TopicPartition("t", 0): 5},
        (UnreadPartition("t", 0, 5, 0, 9, is_old=True, since_ms=NOW - 2 * DAY),),
    )
    topic_configs = {"t": {"cleanup.policy": "delete", "retention.ms": str(DAY)}}
    assert findings("retention", groups=(late,), topic_configs=topic_configs)[0] == (
        "critical: Records in 't' that group 'g' has not consumed are past their retention and may be deleted at any "
        "time."
    )


@pytest.mark.parametrize(
    ("last_in_sync", "cause", "advice"),
    [
        ((2,), "No response from broker 2.", "Check that it is running, and can reach the controllers"),
        ((1, 2), "The logs are missing on broker 1, which is alive.", "Repair the disk"),
    ],
)
def test_the_disk_of_a_silent_broker_is_not_blamed(last_in_sync: tuple[int, ...], cause: str, advice: str) -> None:
    slow = {2: ConnectionProblem(TOO_SLOW, "did not answer within 3 s")}
    topic = TopicDescription(Topic("t", "", (Partition(0, None, last_in_sync, last_in_sync),)), (), 1, {})
    message, given_advice = findings("offline", cluster=TWO, contact_problems=slow, topics=(topic,))
    assert message == f"critical: No leader: 't-0'. {cause}"
    assert given_advice.startswith(advice)


@pytest.mark.parametrize(
    ("replicas", "cause"),
    [
        ((1, 2), "The logs are missing on brokers 1, 2, which are alive."),
        ((3, 4), "Not alive: brokers 3, 4, which were last in sync."),
    ],
)
def test_several_brokers_of_an_offline_partition_get_a_plural(replicas: tuple[int, ...], cause: str) -> None:
    topic = TopicDescription(Topic("t", "", (Partition(0, None, replicas, replicas),)), (), 1, {})
    assert findings("offline", cluster=TWO, topics=(topic,))[0] == f"critical: No leader: 't-0'. {cause}"


def test_several_dead_targets_of_a_move_get_a_plural() -> None:
    moves = {0: Reassignment("t", 0, (3, 4, 1), (3, 4), (1,))}
    topic = TopicDescription(Topic("t", "", (Partition(0, 1, (3, 4, 1), (1,)),)), (), 1, moves)
    message, advice, *_ = findings("reassignments", cluster=TWO, topics=(topic,))
    assert message == "warning: Reassignments cannot finish because brokers 3, 4 are not alive: 't-0'."
    assert advice.startswith("Start them.")


def test_partitions_of_a_slow_broker_are_not_offline() -> None:
    slow = {2: ConnectionProblem(TOO_SLOW, "did not answer within 3 s")}
    topic = TopicDescription(Topic("t", "", (Partition(0, 2, (2, 1), (2, 1)),)), (), 1, {})
    assert [
        check.severity for check in doctor.run_checks(Snapshot(NOW, cluster=TWO, contact_problems=slow), ["listeners"])
    ] == [WARNING]
    assert findings("offline", cluster=TWO, contact_problems=slow, topics=(topic,)) == []
    gone = {2: ConnectionProblem(NO_RESPONSE, "refused")}
    assert findings("offline", cluster=TWO, contact_problems=gone, topics=(topic,))[0].startswith(
        "critical: The leader, broker 2, is unreachable"
    )


def test_broker_timestamp_is_compared_with_the_time_of_the_response() -> None:
    later = NOW + 20_000
    assert findings("clocks", broker_clocks=(ClockReading(1, later - 100, NOW, later),)) == []
    assert findings("clocks", broker_clocks=(ClockReading(1, later + 60_000, NOW, later),))[0].startswith(
        "warning: Timestamps written on broker 1 are up to 1m 0s ahead"
    )


def test_a_process_near_its_file_limit_is_reported() -> None:
    server = BrokerProcess(1, 77, ResourceUse(90, 100), ResourceUse(10, 100))
    assert findings("machine", machine=LocalMachine((server,), 1000, 500)) == [
        "warning: Broker 1 (process 77) has 90 open files and connections; the limit is 100.",
        "Raise the limit: LimitNOFILE=100000 in systemd, or ulimit -n.",
    ]
    assert (
        findings("machine", machine=LocalMachine((server._replace(open_files=ResourceUse(10, 100)),), 1000, 500)) == []
    )
    assert (
        "40 bytes of 1.0 kB"
        in findings("machine", machine=LocalMachine((server._replace(open_files=None),), 1000, 40))[0]
    )


def test_names_are_escaped_in_text_and_quoted_in_commands() -> None:
    name = "a'b\x1b[2J; rm \u202e"
    assert printable(name) == r"a'b\x1b[2J; rm \u202e"
    assert line(["--group", name]) == r"kcli --group $'a\x27b\x1b[2J; rm \xe2\x80\xae'"
    assert line(["--group", "x; rm"]) == "kcli --group 'x; rm'"


def test_stray_logs_are_reported_with_their_size(tmp_path) -> None:
    for name in ("a-0.1f-stray", "a-1.2e-stray", "b-0"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "0.log").write_bytes(bytes(1000))
    server = BrokerProcess(1, 77, None, None, processes.stray_logs([str(tmp_path), str(tmp_path / "elsewhere")]))
    assert findings("machine", machine=LocalMachine((server,))) == [
        "note: Broker 1 has 2.0 kB in 2 stray logs that were deleted or reassigned while it was down.",
        f"Brokers never read or delete them. To remove them: rm -r {tmp_path}/*-stray",
    ]
