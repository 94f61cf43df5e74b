"""The fault rules of a local cluster: add, list and remove them. They are files that all nodes read."""

import json
import os
import secrets
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager, suppress
from types import TracebackType
from typing import Self, TypedDict, Unpack

from kcli.cluster import fault_plan, node_commands
from kcli.cluster.atomic_files import reading, write_atomically, writing
from kcli.cluster.fault_text import CountedRule, rule_text
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.nodes import dir_option, read_node
from kcli.errors import Failure
from kcli.files.atomic_writes import lock_folder
from kcli.text.spelling import did_you_mean
from kcli_server.interception.rules import Effect, Rule
from kcli_server.interception.selector import Selector
from kcli_server.model.cluster_folder import FAULTS, FIRED_COUNT, FIRED_SUFFIX, RULES

MAX_RULES = 100
# A seed that kcli chooses is short enough to type.
SEEDS = 100_000


class Selection(TypedDict, total=False):
    """What a request must have, besides its name, to be selected. `node` is the broker that receives it."""

    topic: str | None
    partition: int | None
    group: str | None
    transactional_id: str | None
    client_id: str | None
    node: int | None


class FaultOptions(Selection, total=False):
    """What a fault selects, what it does, and when.

    error             its name or number; the request is not carried out, unless `after_work` is set
    close_connection  close the connection, and do nothing
    lose_response     carry out the request, and close the connection instead of answering
    delay, throttle   seconds: hold back the response; put a throttle time into it
    random            a mix of faults that a correct application survives, with changes of leaders
    times, skip       fire only so often in the whole cluster; let so many requests pass first
    probability       from 0 to 1; the same `seed` hits the same requests
    """

    error: str | int | None
    after_work: bool
    close_connection: bool
    lose_response: bool
    delay: float | None
    throttle: float | None
    random: bool
    times: int | None
    skip: int | None
    probability: float | None
    seed: int | None


def make_selector(cluster: LocalCluster, request: str | Sequence[str], options: Selection, known: type) -> Selector:
    """The selector that a user has described. Raises Failure, and TypeError for an option that `known` lacks."""
    for name in options.keys() - known.__annotations__.keys():
        raise TypeError(f"There is no argument '{name}'. {did_you_mean(name, known.__annotations__) or ''}".rstrip())
    requests = (request,) if isinstance(request, str) else tuple(request)
    selector = Selector(requests, **{name: options.get(name) for name in Selection.__annotations__})  # type: ignore[arg-type]
    brokers = [folder.node for folder in cluster.folders() if read_node(folder).port is not None]
    return fault_plan.checked_selector(selector, brokers)


def make_rule(cluster: LocalCluster, request: str | Sequence[str], options: FaultOptions) -> Rule:
    """The rule that a user has described, without an id. Raises as `make_selector`."""
    selector, error = make_selector(cluster, request, options, FaultOptions), options.get("error")
    effect = Effect(
        None if error is None else fault_plan.error_name(error),
        bool(options.get("after_work")),
        bool(options.get("close_connection")),
        bool(options.get("lose_response")),
        fault_plan.wait_ms("delay", options.get("delay")),
        fault_plan.wait_ms("throttle time", options.get("throttle")),
    )
    return fault_plan.plan_rule(
        selector,
        effect,
        random=bool(options.get("random")),
        times=options.get("times"),
        skip=options.get("skip") or 0,
        probability=options.get("probability"),
        seed=options.get("seed"),
        any_seed=secrets.randbelow(SEEDS),
    )


def add_rule(cluster: LocalCluster, rule: Rule) -> Rule:
    """Put a rule into force on all nodes, and return it with its id. Raises Failure; then it is not in force."""
    node_commands.check_channels(cluster.folders())
    with _locked(cluster):
        last_id, rules = _read_rules(cluster)
        if len(rules) >= MAX_RULES:
            raise Failure(
                f"The cluster has {MAX_RULES} faults, and cannot have more.",
                f"Remove them with: kcli cluster fault --clear{dir_option(cluster)}",
            )
        rule = rule._replace(id=last_id + 1)
        _write_rules(cluster, rule.id, [*rules, rule])
        try:
            node_commands.reload_nodes(cluster.folders())
        except BaseException:
            _write_rules(cluster, rule.id, rules)
            # The first failure is the one to report.
            with suppress(Failure):
                node_commands.reload_nodes(cluster.folders())
            raise
    return rule


def list_rules(cluster: LocalCluster) -> list[CountedRule]:
    """All rules, the oldest first, also those that have fired as often as they may. Raises Failure."""
    return [CountedRule(rule, fired_count(cluster, rule)) for rule in _read_rules(cluster)[1]]


def remove_rules(cluster: LocalCluster, ids: Collection[int] | None = None) -> list[CountedRule]:
    """End the rules with these ids, or all, on all nodes. Returns them with their final counts. Raises Failure."""
    if not cluster.has_file(FAULTS):
        return []
    with _locked(cluster):
        try:
            last_id, rules = _read_rules(cluster)
        except _DamagedRules:
            if ids is not None:
                raise
            last_id, rules = 0, []
        remaining = [rule for rule in rules if ids is not None and rule.id not in ids]
        _write_rules(cluster, last_id, remaining)
        node_commands.reload_nodes([folder for folder in cluster.folders() if folder.has_channel])
        removed = [CountedRule(rule, fired_count(cluster, rule)) for rule in rules if rule not in remaining]
        _remove_counts(cluster, last_id, remaining)
    return removed


def _remove_counts(cluster: LocalCluster, last_id: int, remaining: Sequence[Rule]) -> None:
    """How often the newest rules have fired stays known: a `with` block may end after a reset has removed its rule."""
    kept_ids = {str(rule.id) for rule in remaining}
    kept_names = {RULES, *(f"{last_id - age}{FIRED_SUFFIX}" for age in range(MAX_RULES))}
    with writing(_path(cluster)):
        for name in os.listdir(_path(cluster)):
            if name not in kept_names and name.partition(".")[0] not in kept_ids:
                os.remove(_path(cluster, name))


def fired_count(cluster: LocalCluster, rule: Rule) -> int:
    """How often a rule has fired on all nodes together. Raises Failure."""
    path = _path(cluster, f"{rule.id}{FIRED_SUFFIX}")
    try:
        with reading(path), open(path, "rb") as file:
            return sum(count for (count,) in FIRED_COUNT.iter_unpack(file.read()))
    except FileNotFoundError:
        return 0


class Fault:
    """A rule that is in force from its creation until `clear`, or until the end of its `with` block.

    The end of the block raises AssertionError if the rule has never fired: the test would have proved nothing.
    """

    def __init__(self, cluster: LocalCluster, request: str | Sequence[str], **options: Unpack[FaultOptions]) -> None:
        """Add the rule. Raises Failure if it makes no sense, or a node does not confirm it."""
        self._cluster = cluster
        self.rule = add_rule(cluster, make_rule(cluster, request, options))
        self._fired = 0
        self._is_cleared = False

    @property
    def fired(self) -> int:
        """How often it has fired so far, in the whole cluster."""
        if not self._is_cleared:
            # The count of a rule that something else has removed is gone after many further rules.
            self._fired = max(self._fired, fired_count(self._cluster, self.rule))
        return self._fired

    def clear(self) -> None:
        """End the rule on all nodes."""
        if not self._is_cleared:
            removed = remove_rules(self._cluster, [self.rule.id])
            self._fired = removed[0].fired if removed else self.fired
            self._is_cleared = True

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        __tracebackhide__ = True
        self.clear()
        if error is None and not self.fired:
            raise AssertionError(
                f"The fault has never fired: {rule_text(self.rule)}."
                " Does the block wait for its requests, for example with flush()? cluster.requests() shows them."
            )

    def __repr__(self) -> str:
        return f"<Fault {self.rule.id}: {rule_text(self.rule)}>"


class _DamagedRules(Failure):
    """The file of the rules is not what kcli has written."""


def _read_rules(cluster: LocalCluster) -> tuple[int, list[Rule]]:
    """The last id that was given to a rule, and the rules. Raises Failure."""
    path = _path(cluster, RULES)
    try:
        with reading(path), open(path, encoding="utf-8") as file:
            document = json.load(file)
        return int(document["last_id"]), [Rule.from_json(rule) for rule in document["rules"]]
    except FileNotFoundError:
        return 0, []
    except (ValueError, KeyError, TypeError) as error:
        advice = f"Remove all faults with: kcli cluster fault --clear{dir_option(cluster)}"
        raise _DamagedRules(f"{path} is damaged.", advice) from error


def _write_rules(cluster: LocalCluster, last_id: int, rules: Sequence[Rule]) -> None:
    document = {"last_id": last_id, "rules": [rule.to_json() for rule in rules]}
    write_atomically(_path(cluster, RULES), json.dumps(document, indent=2) + "\n")


@contextmanager
def _locked(cluster: LocalCluster) -> Iterator[None]:
    """Rules have a lock of their own, so that they can be changed during a rolling restart."""
    with writing(_path(cluster)), lock_folder(_path(cluster)):
        yield


def _path(cluster: LocalCluster, *names: str) -> str:
    return os.path.join(cluster.path, FAULTS, *names)
