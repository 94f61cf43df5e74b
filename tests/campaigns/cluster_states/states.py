"""The states of a cluster under maintenance, and what each reader has to say about them.

The cluster has the brokers 0 to 2, and broker 2 has two disks. `orders` has data on the brokers 1 and 2. The empty
topic `small` is on the brokers 1 and 0, and has no part in any state: the previews plan to move it.
"""

import json
import re
from collections.abc import Callable, Mapping
from typing import NamedTuple

OWN = "own"
OTHER = "other"
PARTITIONS = 3
# Nothing that is copied at this rate ends before a state has been read.
SLOW = "1000"
FAST = "50MB"
BROKER_CONFIGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "super.users": "User:nobody",
    "replica.fetch.max.bytes": "10000",
    "auto.leader.rebalance.enable": "false",
    # A broker that has crashed stays silent, and in the ISR, for as long as the readers need.
    "broker.session.timeout.ms": "3600000",
    "replica.lag.time.max.ms": "3600000",
}


def _plan(topic, *replicas):
    partitions = [{"topic": topic, "partition": index, "replicas": brokers} for index, brokers in enumerate(replicas)]
    return json.dumps({"version": 1, "partitions": partitions})


FILES = {
    "orders.json": _plan("orders", *[[1, 0]] * PARTITIONS),
    "small.json": _plan("small", [1, 2]),
    "records.json": "".join(
        json.dumps({"partition": index % PARTITIONS, "value": "x" * 5000}) + "\n" for index in range(100 * PARTITIONS)
    ),
}
TOPICS = (
    f"topics create orders --replica-assignment {','.join(['1:2'] * PARTITIONS)}",
    "topics create small --replica-assignment 1:0",
)
FILL = "produce orders --input json -X batch.size=6000 -X enable.idempotence=false < records.json"
READERS = {
    "status": "reassign status",
    "list": "reassign list",
    "verify": "reassign verify orders.json --preserve-throttles",
    "doctor": "doctor listeners disks brokers offline under-replicated reassignments throttles cordons",
    "can-stop": "brokers can-stop 1",
    "execute": "reassign execute small.json --dry-run",
    "set-rf": f"reassign set-rf small 3 --throttle {FAST}",
    "balance": "reassign balance",
}
TOOL_MOVE = f"reassign --execute --reassignment-json-file orders.json --throttle {SLOW}"
DRAIN = f"reassign drain 2 --throttle {SLOW} --batch-size 1 --yes"
SET_RF = f"reassign set-rf orders 3 --throttle {SLOW} --batch-size 1 --yes"
END_DRAIN = "reassign drain 2 --end --yes"
LEADER_RATE = "leader.replication.throttled.rate"
LIST_ALL = "configs alter orders --add-config leader.replication.throttled.replicas=*"
CORDON = "configs alter --broker 2 --add-config cordoned.log.dirs=*"
HIDE = "--allow-principal User:somebody --operation Read --topic orders"


class State(NamedTuple):
    """A state of the cluster. The work that leads to it begins on the machine OWN.

    enter       brings the cluster into the state
    status      the state in the JSON of `reassign status`, on the machines OWN and OTHER
    shows       for some readers, a regex for what they have to say on both machines
    leave       ends the state; then the cluster has to come to rest
    job         a command that is paused, but alive, from its first move until the state has been read
    can_stop    the exit code of `brokers can-stop 1`
    is_copying  whether a throttled copy proceeds: only then may a reader show a time left
    advice      commands that `status` has to suggest, each on some machine; any other suggestion is followed, too
    limits      the suggested commands that cannot do all of their job, each with the next step that it has to name
    checks      further checks, which run after the readers, may change the cluster, and yield their wrong results
    on_purpose  the state with `--ignore-cordons` on both machines, if that differs
    """

    enter: Callable
    status: tuple[str, str]
    shows: Mapping[str, str]
    leave: Callable
    job: str | None = None
    can_stop: int = 0
    is_copying: bool = False
    advice: tuple[str, ...] = ()
    limits: Mapping[str, str] = {}
    checks: tuple[Callable, ...] = ()
    on_purpose: tuple[str, str] | None = None


def _commands(*lines):
    return lambda stage: stage.require(*lines)


def _start_broker_2(stage):
    stage.start_broker(2)


def _lose_destination(stage):
    stage.require("reassign set-rf orders 1 --yes")
    stage.write("orders.json", _plan("orders", *[[2]] * PARTITIONS))
    stage.require(TOOL_MOVE)
    stage.stop_broker(2)


def _regain_destination(stage):
    stage.start_broker(2)
    _speed_up(stage)


def _speed_up(stage):
    stage.require("reassign unthrottle --force")


def _refill(brokers):
    def enter(stage):
        stage.stop_broker(2)
        stage.remove_replicas(2, "orders")
        stage.require(f"configs alter {brokers} --add-config {LEADER_RATE}={SLOW}", LIST_ALL)
        stage.start_broker(2)

    return enter


def _fail_throttled_disk(stage):
    stage.require(f"configs alter --broker 1 --add-config {LEADER_RATE}={SLOW}", LIST_ALL)
    stage.fail_disk(stage.disk_with("orders-0"))


def _repair_throttled_disk(stage):
    _speed_up(stage)
    stage.repair_disk()


def _forget_throttle_beside_cordon(stage):
    stage.require(CORDON, f"configs alter --broker 1 --add-config {LEADER_RATE}={SLOW}")


def _move_between_disks(stage):
    stage.kill_job(f"reassign drain 2:{stage.disk_with('orders-0')} --throttle {SLOW} --yes")


def _finish_batch(stage):
    stage.require(f"reassign throttle {FAST}")
    stage.wait_for_moves()


def _kill(line):
    def enter(stage):
        stage.kill_job(line)
        _finish_batch(stage)

    return enter


def _stop(line):
    def enter(stage):
        _kill(line)(stage)
        stage.require("reassign stop --yes")

    return enter


def _take_offline(stage):
    stage.require("topics create lonely --replica-assignment 2")
    stage.stop_broker(2)


def _reveal(stage):
    stage.require(f"acls remove {HIDE} --force")
    _speed_up(stage)


def _keeps_the_throttle(stage):
    """Check that other jobs neither raise nor clear the throttle of a copy, nor leave one of their own."""
    [throttle, *_] = stage.status(OTHER)["throttles"]
    for line in (
        f"reassign execute small.json --throttle {FAST}",
        "reassign verify small.json --wait",
        f"reassign set-rf small 3 --throttle {FAST} --yes",
    ):
        code, output = stage.run(line, OTHER)
        is_silent = FAST in line and "lower throttle of 1.0 kB/s" not in output
        if code or is_silent or throttle not in stage.status(OTHER)["throttles"]:
            yield f"'{line}' does not keep the throttle:\n{output}"


def _keeps_the_throttle_of_a_waiting_move(stage):
    stage.write("small.json", _plan("small", [1]))
    _, output = stage.run(f"reassign execute small.json --additional --throttle {FAST}", OTHER)
    if f"{LEADER_RATE}={SLOW} " not in stage.run("configs --describe --entity-type brokers --entity-name 1", OTHER)[1]:
        yield f"another job has raised the throttle:\n{output}"


def _only_reads_the_default_rate(stage):
    """Even a run with a lower rate leaves the refill as it has found it."""
    stage.require("reassign set-rf small 1 --yes", "reassign set-rf small 3 --throttle 900 --yes", machine=OTHER)
    _, output = stage.run("configs --describe --entity-type brokers", OTHER)
    if len(re.findall(r"(?m)^ *\S+throttled.rate=", output)) != 1:
        yield f"the default is not the only rate that is left:\n{output}"


def _gives_up(stage):
    if not stage.has_virtual_time:  # it takes five minutes, and Apache Kafka lets a fetch through at any rate
        return
    code, output = stage.run("reassign status --watch", OTHER)
    if code != 1 or "Nothing was copied for five minutes" not in output:
        yield f"status --watch does not give up:\n{output}"


def _stop_names_the_rollback(stage):
    _, output = stage.run("reassign stop --yes", OWN)
    if "To undo the whole drain: kcli reassign rollback" not in output or "cordoned" in output:
        yield f"stop does not name the rollback:\n{output}"


def _drain_leader(stage):
    stage.write("orders.json", _plan("orders", *[[2, 1]] * PARTITIONS))
    stage.require("reassign apply orders.json --yes")
    stage.kill_job(DRAIN)


def _explains_the_election(stage):
    code, output = stage.run("leader-election preferred --wait 1s", OTHER)
    if code != 1 or "A reassignment is adding the preferred replica of orders-0" not in output:
        yield f"the election does not name the reassignment:\n{output}"


def _stall_copy(stage):
    stage.write("orders.json", _plan("orders", [0, 1, 2]))
    stage.require("reassign execute orders.json --throttle 0")


BROKER_2_IS_DOWN = r"(?i)broker 2 is (down|not alive)"
DRAINING = {
    "status": "Broker 2 (is draining|has a cordon and replicas)",
    "doctor": "Broker 2 is cordoned",
    "execute": "2, which is cordoned|is cordoned",
}
REFILLING = {
    "status": "Throttle: 1.0 kB/s on broker 1.*Broker 2 is refilling",
    "doctor": "(?i)broker 2",
    "set-rf": r"to copy\. .*A lower throttle of 1.0 kB/s is in use on broker 1",
    "balance": "Broker 2 has replicas that are still catching up",
}
STATES = {
    "at rest": State(_commands(), ("idle", "idle"), {"doctor": "No problems"}, _commands()),
    "dead broker": State(
        lambda stage: stage.stop_broker(2),
        ("broker down", "broker down"),
        dict.fromkeys(("status", "doctor", "balance"), BROKER_2_IS_DOWN) | {"execute": "(?i)broker.* 2"},
        _start_broker_2,
        can_stop=2,
        checks=(_gives_up,),
    ),
    "dead destination": State(
        _lose_destination,
        ("broker down", "broker down"),
        dict.fromkeys(("status", "list", "verify", "doctor"), BROKER_2_IS_DOWN),
        _regain_destination,
        can_stop=2,
        limits={"reassign stop": "unthrottle --leftovers", "reassign drain 2": "end them with 'stop'"},
        checks=(_keeps_the_throttle_of_a_waiting_move,),
    ),
    "offline partition": State(
        _take_offline,
        ("broker down", "broker down"),
        {"status": "(?i)no leader.*lonely-0", "doctor": "(?i)no leader.*lonely-0"},
        _start_broker_2,
        can_stop=2,
        limits={"reassign drain 2": "lonely-0 cannot move"},
    ),
    "refill": State(
        _refill("--broker 1"),
        ("in progress", "in progress"),
        REFILLING,
        _speed_up,
        can_stop=2,
        is_copying=True,
        checks=(_keeps_the_throttle,),
    ),
    "refill at a default rate": State(
        _refill("--entity-type brokers --entity-default"),
        ("in progress", "in progress"),
        REFILLING,
        _commands(f"configs alter --entity-type brokers --entity-default --delete-config {LEADER_RATE}"),
        can_stop=2,
        is_copying=True,
        checks=(_keeps_the_throttle, _only_reads_the_default_rate),
    ),
    "stalled copy": State(
        _stall_copy,
        ("in progress", "in progress"),
        {"status": "Throttle: 0 bytes/s"},
        _speed_up,
        is_copying=True,
        checks=(_explains_the_election, _gives_up),
    ),
    "cordon without a drain": State(
        _forget_throttle_beside_cordon,
        ("in progress", "in progress"),
        {
            "status": "an unfinished drain, or a cordon on purpose.*--ignore-cordons.*reassign drain 2",
            "doctor": "replication is throttled on broker 1",
        },
        _commands(END_DRAIN),
        advice=("reassign drain 2",),
        on_purpose=("idle", "idle"),
    ),
    "move between disks": State(
        _move_between_disks,
        ("in progress", "in progress"),
        {"status": "Throttle: 1.0 kB/s on broker 2", "doctor": "Cordoned on broker 2"},
        _commands("reassign stop --yes", END_DRAIN),
        is_copying=True,
        advice=("reassign apply",),
    ),
    "move of Kafka's tool": State(
        _commands(TOOL_MOVE),
        ("in progress", "in progress"),
        {"status": "replicas are being copied", "list": "orders-2", "execute": "--additional"}
        | dict.fromkeys(("verify", "doctor", "set-rf", "balance"), "in progress"),
        _speed_up,
        is_copying=True,
    ),
    "pause between two batches": State(
        _finish_batch,
        ("in progress", "in progress"),
        DRAINING,
        _commands(END_DRAIN),
        job=DRAIN,
        on_purpose=("in progress", "idle"),
    ),
    "killed drain": State(
        _kill(DRAIN),
        ("interrupted", "in progress"),
        DRAINING,
        _commands(f"reassign rollback --throttle {FAST} --yes"),
        advice=("reassign apply", "reassign drain 2"),
        on_purpose=("interrupted", "idle"),
    ),
    "killed drain that still moves": State(
        _drain_leader,
        ("in progress", "in progress"),
        DRAINING | {"execute": "--additional"},
        _commands(f"reassign rollback --throttle {FAST} --yes"),
        is_copying=True,
        checks=(_stop_names_the_rollback,),
    ),
    "stopped drain": State(
        _stop(DRAIN),
        ("in progress", "in progress"),
        DRAINING,
        _commands(END_DRAIN),
        advice=("reassign drain 2",),
        on_purpose=("in progress", "idle"),
    ),
    # Only the journal knows that more batches were planned.
    "killed run": State(
        _kill(SET_RF),
        ("interrupted", "idle"),
        dict.fromkeys(("status", "list", "doctor"), "(?i)throttle"),
        _commands("reassign stop --yes"),
        advice=("reassign apply", "reassign unthrottle"),
    ),
    "stopped run": State(_stop(SET_RF), ("idle", "idle"), {"doctor": "No problems"}, _commands()),
    "hidden topic": State(
        _commands(f"acls add {HIDE}"),
        ("unknown", "unknown"),
        dict.fromkeys(("status", "doctor", "can-stop", "set-rf", "balance"), "not authorized to describe"),
        _reveal,
        can_stop=1,
    ),
    "hidden topic that moves": State(
        _commands(TOOL_MOVE, f"acls add {HIDE}"),
        ("in progress", "in progress"),
        dict.fromkeys(("status", "doctor", "can-stop"), "not authorized to describe"),
        _reveal,
        can_stop=1,
        is_copying=True,
    ),
    "failed disk": State(
        lambda stage: stage.fail_disk(stage.disk_with("orders-0")),
        ("failed", "failed"),
        dict.fromkeys(("status", "balance"), "Broker 2 has an offline log directory") | {"doctor": "(?i)broker 2"},
        lambda stage: stage.repair_disk(),
        can_stop=2,
    ),
    "failed disk with a throttle": State(
        _fail_throttled_disk,
        ("failed", "failed"),
        {
            "status": "Throttles that no copy uses: broker 1, topic orders",
            "doctor": "replication is throttled on broker 1",
            "set-rf": "^(?!.*lower throttle).*at 50.0 MB/s",
        },
        _repair_throttled_disk,
        can_stop=2,
    ),
    "silent broker": State(
        lambda stage: stage.silence_broker(2),
        ("broker down", "broker down"),
        {"status": BROKER_2_IS_DOWN, "doctor": "(?i)broker 2", "balance": "Broker 2 does not report"},
        lambda stage: stage.end_silence(2),
        can_stop=2,
    ),
}
