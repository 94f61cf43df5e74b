"""Checks of the connection to the brokers: addresses, authentication, whether brokers are alive, and their versions."""

from collections.abc import Iterator, Mapping

from kcli.client.connection import Connection
from kcli.client.connection.routes import GUIDE
from kcli.client.model import Broker
from kcli.doctor.model import (
    CRITICAL,
    NO_NAME,
    NO_RESPONSE,
    NOT_AUTHENTICATED,
    NOTE,
    TOO_SLOW,
    WARNING,
    WRONG_RULE,
    ConnectionProblem,
    Fact,
    Finding,
    Snapshot,
    Timestamp,
)
from kcli.doctor.plan.controllers import late_controllers, quorum_risk
from kcli.doctor.plan.naming import partition_names
from kcli.doctor.plan.partitions import brokers_blocking_partitions, out_of_sync
from kcli.system.input_files import HOSTS_FILE
from kcli.text.shell_commands import quoted

LOOPBACK = ("localhost", "127.", "::1", "0.0.0.0", "::")
DAY_MS = 86_400_000
EXPIRES_SOON_MS = 21 * DAY_MS  # time to renew a certificate by hand


def names(snapshot: Snapshot) -> Iterator[Finding]:
    for address, problem in snapshot.addresses.items():
        if problem and problem.kind == NO_NAME:
            severity = WARNING if snapshot.cluster else CRITICAL
            message = "The hostname of bootstrap server {address} does not resolve."
            advice = f"Correct --bootstrap-server or the context, or add the name to DNS or {HOSTS_FILE}."
            yield Finding("names", severity, message, {"address": address}, advice)
    for broker in _brokers_with(NO_NAME, snapshot):
        message = "Broker {broker} advertises {address}, but that hostname does not resolve on this machine."
        yield _wrong_advertised_address("names", message, broker, snapshot)


def listeners(snapshot: Snapshot) -> Iterator[Finding]:
    reported = {
        _address(broker) for broker in snapshot.brokers if broker.fenced or broker.id in snapshot.contact_problems
    }
    for address, problem in snapshot.addresses.items():
        if problem and problem.kind in (NO_RESPONSE, TOO_SLOW) and address not in reported:
            if snapshot.cluster:
                message = "Bootstrap server {address} does not respond."
                yield Finding(
                    "listeners",
                    WARNING,
                    message,
                    {"address": address},
                    "Start that broker, or remove it from the bootstrap servers.",
                )
            else:
                yield _original_error("listeners", "{reason}.", problem, {"address": address})
    if len({cluster for cluster in snapshot.clusters.values() if cluster is not None}) > 1:
        message = "The bootstrap servers belong to different clusters: {clusters}"
        clusters = [f"{address} of {cluster}" for address, cluster in snapshot.clusters.items()]
        yield Finding(
            "listeners", CRITICAL, message, {"clusters": clusters}, "Use bootstrap servers from a single cluster."
        )
    for broker in _brokers_with(NO_RESPONSE, snapshot):
        message = "Broker {broker} advertises {address}, but does not respond there."
        yield _wrong_advertised_address("listeners", message, broker, snapshot)
    for broker in _brokers_with(WRONG_RULE, snapshot):
        yield _original_error("listeners", "{reason}.", snapshot.contact_problems[broker.id], {"broker": broker.id})
    for broker in _brokers_with(TOO_SLOW, snapshot):
        message = "Broker {broker} is alive, but the request to {address} timed out."
        advice = "It may be overloaded, or a firewall may be dropping packets."
        yield Finding("listeners", WARNING, message, {"broker": broker.id, "address": _address(broker)}, advice)


def _wrong_advertised_address(check: str, message: str, broker: Broker, snapshot: Snapshot) -> Finding:
    facts: dict[str, Fact] = {"broker": broker.id, "address": _address(broker)}
    working_address = next((address for address, problem in snapshot.addresses.items() if problem is None), None)
    if working_address is not None and len(snapshot.alive) == 1:  # the only broker, so it is the broker that responded
        facts["setting"] = f"advertised.listeners={snapshot.protocol}://{working_address}"
        advice = "Set {setting} in its server.properties and restart it. "
        advice += "Remote clients need an address that is reachable from their machines."
        rule = f"{_address(broker)}={working_address}"
        advice += " Or add to kcli's commands: --connect-to "
        if quoted(rule) == rule:
            advice += f"{{address}}={working_address}"
        else:
            facts["rule"] = quoted(rule)
            advice += "{rule}"
        return Finding(check, CRITICAL, message, facts, advice)
    advice = "Start it. If it is already running, set advertised.listeners to an address that this machine can reach."
    if broker.host.startswith(LOOPBACK) and working_address and not working_address.startswith(LOOPBACK):
        advice = (
            "This is a loopback address. Set advertised.listeners in its server.properties to the broker's hostname."
        )
    return Finding(check, CRITICAL, message, facts, f"{advice} For --proxy and --connect-to, see {GUIDE}.")


def authentication(snapshot: Snapshot) -> Iterator[Finding]:
    problems = {address: problem for address, problem in snapshot.addresses.items() if problem}
    problems |= {f"broker {broker}": problem for broker, problem in sorted(snapshot.contact_problems.items())}
    places_by_problem: dict[ConnectionProblem, list[str]] = {}
    for place, problem in problems.items():
        if problem.kind == NOT_AUTHENTICATED:
            places_by_problem.setdefault(problem, []).append(place)
    for problem, places in places_by_problem.items():
        message = "Authentication fails at {places} but succeeds on other brokers: {reason}."
        message = message if snapshot.reachable else "Authentication fails: {reason}."
        yield _original_error("login", message, problem, {"places": places})
    for broker, expiry_ms in sorted(snapshot.certificates.items()):
        if expiry_ms - snapshot.now_ms < EXPIRES_SOON_MS:
            facts: dict[str, Fact] = {"broker": broker, "until": Timestamp(expiry_ms)}
            message = "The certificate of broker {broker} expires at {until}; after that, clients cannot connect."
            severity = CRITICAL if expiry_ms - snapshot.now_ms < DAY_MS else WARNING
            yield Finding(
                "login", severity, message, facts, "Renew it, and point ssl.keystore.location to the new keystore."
            )


def _original_error(check: str, message: str, problem: ConnectionProblem, facts: Mapping[str, Fact]) -> Finding:
    """Build a critical finding that quotes a connection error.

    The error text is a placeholder value rather than part of the message template, since it may contain anything.
    """
    error: dict[str, Fact] = {"reason": problem.message.rstrip("."), "todo": problem.advice or ""}
    return Finding(check, CRITICAL, message, {**facts, **error}, "{todo}" if problem.advice else None)


def brokers(snapshot: Snapshot) -> Iterator[Finding]:
    """Report the brokers that are down; the finding is critical if that makes partitions unavailable."""
    if not snapshot.cluster:
        return
    registered = {broker.id for broker in snapshot.brokers}
    with_replicas = {broker for _, partition in snapshot.partitions for broker in partition.replicas}
    blocking = brokers_blocking_partitions(snapshot)
    unsynced = out_of_sync(snapshot)
    for broker in sorted((registered | with_replicas) - snapshot.alive):
        severity = CRITICAL if broker in blocking else WARNING
        facts: dict[str, Fact] = {"broker": broker}
        effects = ""
        if broker in unsynced:
            facts |= {"partitions": partition_names(unsynced[broker]), "count": len(unsynced[broker])}
            effects += " It is out of sync in {count partition}."
        if broker in with_replicas and broker in late_controllers(snapshot):
            effects += " It is also a controller." + quorum_risk(snapshot)
        if broker in snapshot.cut_off:
            facts["others"] = sorted(snapshot.reachable)
            message = "Broker {broker} is cut off from {others broker}: it responds, but they consider it down."
            advice = "Check the network between them. If the broker has just started, wait a moment."
            yield Finding("brokers", severity, message + effects, facts, advice)
        elif broker in with_replicas:
            message = "Broker {broker} is down and has replicas."
            yield Finding("brokers", severity, message + effects, facts, *_dead_broker_remedy(broker, snapshot))
        elif snapshot.topics is None:
            yield Finding("brokers", severity, "Broker {broker} is down.", facts, "Start it.")
        elif not snapshot.topics or snapshot.has_hidden_topics:
            message = "Broker {broker} is down. This user sees no topic with replicas on it."
            yield Finding("brokers", severity, message, facts, "Start it.")
        else:
            message = "Broker {broker} is registered but down. It has no replicas."
            command = ("cluster", "unregister", "--id", str(broker))
            yield Finding(
                check="brokers",
                severity=NOTE,
                message=message,
                facts=facts,
                advice="Start it, or remove it from the cluster:",
                commands=(command,),
            )


def _dead_broker_remedy(broker: int, snapshot: Snapshot) -> tuple[str, tuple[tuple[str, ...], ...]]:
    """Return advice and suggested commands for dealing with a broker that is down.

    The first command is always harmless, since users tend to paste it.
    """
    if broker in snapshot.start_commands:
        return "Start it:", (snapshot.start_commands[broker],)
    advice = "Start it. The first command lists the affected partitions. Use the second, which plans to move its "
    advice += "replicas, only if the broker has failed permanently:"
    affected = ("topics", "describe", "--under-replicated-partitions", "--unavailable-partitions")
    rules = snapshot.policy.rules
    lacks_brokers_for_drain = any(
        len(partition.replicas) > len(rules[topic].brokers & snapshot.alive if topic in rules else snapshot.alive)
        for (topic, _), partition in snapshot.partitions
        if broker in partition.replicas
    )
    if lacks_brokers_for_drain:
        return "Start it, or replace it with a new broker that has its id. To list the affected partitions:", (
            affected,
        )
    return advice, (affected, ("reassign", "drain", str(broker)))


def versions(snapshot: Snapshot) -> Iterator[Finding]:
    brokers_by_apis: dict[tuple[tuple[int, tuple[int, int]], ...], list[int]] = {}
    for broker, apis in sorted(snapshot.versions.items()):
        brokers_by_apis.setdefault(tuple(sorted(apis.items())), []).append(broker)
    if len(brokers_by_apis) > 1:
        oldest, *newer = (brokers_by_apis[apis] for apis in sorted(brokers_by_apis, key=_newness))
        facts: dict[str, Fact] = {"older": oldest, "others": [broker for brokers in newer for broker in brokers]}
        message = (
            "The Kafka version on {older broker} is older than, or different from, the version on {others broker}."
        )
        advice = "Finish the upgrade. To see the API versions of each broker:"
        yield Finding(
            check="versions",
            severity=WARNING,
            message=message,
            facts=facts,
            advice=advice,
            commands=(("broker-api-versions",),),
        )


def _newness(apis: tuple[tuple[int, tuple[int, int]], ...]) -> tuple[int, int]:
    """Return a sort key for a broker's release: its number of APIs, then the sum of their highest versions."""
    return len(apis), sum(newest for _, (_, newest) in apis)


def _address(broker: Broker) -> str:
    return Connection(((broker.host, broker.port),), {}).named


def _brokers_with(kind: str, snapshot: Snapshot) -> list[Broker]:
    """The live brokers with this kind of connection problem."""
    problems = snapshot.contact_problems
    return [broker for broker in snapshot.brokers if broker.id in problems and problems[broker.id].kind == kind]
