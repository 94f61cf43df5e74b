"""Set the throttles of a reassignment, and clear those that are left. Throttles that cannot be cleared are named."""

from collections.abc import Collection
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import ConfigResource
from kcli.client.model.moves import LeftoverThrottles, ReassignmentPlan
from kcli.command_line import dry_runs, suggestions
from kcli.command_line.printing import print_safely
from kcli.errors import Failure
from kcli.reassignments import render
from kcli.reassignments.output import print_text
from kcli.reassignments.plan import throttles
from kcli.reassignments.plan.copies import Copy, joint_throttle_warnings
from kcli.reassignments.plan.partition_status import leaders_by_partition
from kcli.reassignments.plan.throttles import Routes
from kcli.reassignments.queries import change_settings
from kcli.reassignments.rates import current_write_rates
from kcli.report import Report
from kcli.text.quantities import parse_rate
from kcli_protocol.errors import ErrorCode

NOWHERE = LeftoverThrottles((), ())
RATE_ADVICE = "Write 50000000, 50MB or 1GiB/s."


def parse_rate_option(option: str, text: str) -> int:
    """Read bytes per second. Raises Failure: like Kafka's tool, after the connection has been opened."""
    try:
        return parse_rate(text)
    except ValueError as error:
        message = f"Cannot parse argument '{text}' of option {option}"
        raise Failure(message, RATE_ADVICE) from error


def set_rates(
    admin: Admin, brokers: Collection[int], bytes_per_s: int, alive: Collection[int], *, log_dirs: bool = False
) -> frozenset[int]:
    """Limit what these brokers send and receive for throttled replicas. Returns those that have the limit now.

    log_dirs  whether the limit also applies to what they copy between their log directories
    Each broker stores this setting itself, so a dead broker gets none, which is reported; it copies nothing, either.
    """
    changes = {
        int(resource.name): (resource, settings)
        for resource, settings in throttles.broker_throttles(brokers, bytes_per_s, log_dirs=log_dirs).items()
    }
    responses = admin.incremental_alter_configs(dict(changes[broker] for broker in changes.keys() & {*alive}))
    throttled = set[int]()
    for broker, (resource, _) in changes.items():
        refused = responses.get(resource)
        if resource in responses and refused is None:
            throttled.add(broker)
        elif refused is None or refused.code == ErrorCode.NETWORK_EXCEPTION:
            print_safely(f"Broker {broker} is not alive, and gets no throttle.", err=True)
        else:
            raise refused
    return frozenset(throttled)


def query_rates(admin: Admin, brokers: Collection[int]) -> dict[int, int | None]:
    """The throttle of each broker in bytes per second; None if it has none. One that does not answer is absent."""
    resources = [ConfigResource("broker", str(broker)) for broker in sorted(brokers)]
    return throttles.broker_rates(admin.describe_configs(resources, throttles.RATE_SETTINGS)) if resources else {}


def warn_of_write_rates(admin: Admin, routes: Routes, bytes_per_s: int) -> None:
    """Print a warning if the partitions on these routes are written too fast to move together at this rate."""
    routes = {key: route for key, route in routes.items() if route.destinations}
    if not routes:
        return
    leaders = leaders_by_partition(admin.describe_topics(sorted({topic for topic, _ in routes})))
    rates = current_write_rates(admin, {key: leaders.get(key) for key in routes})
    copies = [
        Copy(key, leaders.get(key), route.destinations, len(route.sources) - 1, write_rate=rates.get(key, 0))
        for key, route in routes.items()
    ]
    for warning in joint_throttle_warnings(copies, bytes_per_s):
        print_safely(f"Warning: {warning}", err=True)


class ClearedThrottles(NamedTuple):
    """Where throttles were cleared, and a line for each throttle that could not be cleared."""

    places: LeftoverThrottles = NOWHERE
    remaining: tuple[str, ...] = ()

    @property
    def data(self) -> dict[str, object] | None:
        """For --output json. Returns None if there was nothing to clear."""
        brokers, topics = self.places
        return {"brokers": list(brokers), "topics": list(topics)} if brokers or topics else None


def clear_throttles(
    admin: Admin, plan: ReassignmentPlan, *, controllers: bool = False, replicas: Collection[int] = ()
) -> ClearedThrottles:
    """Clear the throttles of all brokers and of the plan's topics, and print that, like Kafka's tool. Raises Refused.

    controllers  whether `admin` is connected to controllers. They list no brokers, but change the settings of any,
                 alive or not: those of the plan, and `replicas`, from which its partitions were to move
    """
    reachable = {node.id for node in admin.describe_cluster(controllers=controllers).brokers}
    brokers = reachable | {broker for target in plan.targets for broker in target.replicas}
    if controllers:
        brokers = reachable = brokers | {*replicas}
    topics = sorted({target.topic for target in plan.targets})
    throttled = set[int]()
    if topics and not controllers:
        resources = [ConfigResource("topic", name) for name in topics]
        throttled = throttles.throttled_brokers(admin.describe_configs(resources, throttles.TOPIC_SETTINGS))
    print_text(render.clearing_brokers(brokers))
    cleared = _clear(admin, reachable, ())
    print_text(render.clearing_topics(topics))
    change_settings(admin, throttles.clear_throttles((), topics)[1])
    for broker in sorted((brokers | throttled) - reachable):  # its settings will be in force again when it is back
        print_safely(render.throttle_of_dead_broker(broker, _unthrottle_command()), err=True)
    return cleared._replace(places=LeftoverThrottles(cleared.places.brokers, tuple(topics)))


def clear_throttles_silently(
    admin: Admin, plan: ReassignmentPlan, throttled: Collection[int] | None
) -> ClearedThrottles:
    """Clear the throttles of the live brokers and of the plan's topics.

    throttled  the brokers that have got a throttle; None: unknown, so that the settings are searched for throttles
    """
    plan_topics = {target.topic for target in plan.targets}
    if throttled is None:
        leftover = find_throttles(admin)
        return _clear(admin, leftover.brokers, sorted(plan_topics & {*leftover.topics}))
    alive = {broker.id for broker in admin.describe_cluster().brokers}
    cleared = _clear(admin, alive, sorted(plan_topics & {topic.name for topic in admin.list_topics()}))
    dead = [uncleared_throttle(f"broker {broker}", "it is not alive") for broker in sorted({*throttled} - alive)]
    return cleared._replace(remaining=(*cleared.remaining, *dead))


def _clear(admin: Admin, brokers: Collection[int], topics: Collection[str]) -> ClearedThrottles:
    """Clear all throttles of brokers and topics. One that fails does not stop the others."""
    of_brokers, of_topics = throttles.clear_throttles(brokers, topics)
    responses = admin.incremental_alter_configs({**of_brokers, **of_topics}) if brokers or topics else {}
    refused = {resource: refusal for resource, refusal in responses.items() if refusal is not None}
    places = LeftoverThrottles(
        tuple(int(resource.name) for resource in of_brokers if resource not in refused),
        tuple(resource.name for resource in of_topics if resource not in refused),
    )
    remaining = [
        uncleared_throttle(f"{resource.kind} {resource.name}", refusal.message) for resource, refusal in refused.items()
    ]
    return ClearedThrottles(places, tuple(remaining))


def uncleared_throttle(place: str, reason: str) -> str:
    """A line about a throttle that could not be cleared, with the command that clears it later."""
    return render.uncleared_throttle(place, reason, _unthrottle_command())


def _unthrottle_command() -> str:
    if "--bootstrap-controller" in suggestions.cluster_options():
        return "kcli reassign unthrottle --bootstrap-server HOST:PORT"
    return suggestions.suggest_command("reassign", "unthrottle")


def find_throttles(admin: Admin) -> LeftoverThrottles:
    """Where throttles are set, on live brokers and on topics."""
    brokers = [ConfigResource("broker", str(broker.id)) for broker in admin.describe_cluster().brokers]
    topics = [ConfigResource("topic", topic.name) for topic in admin.list_topics()]
    of_topics = admin.describe_configs(topics, throttles.TOPIC_SETTINGS) if topics else {}
    return throttles.find_leftover({**of_topics, **admin.describe_configs(brokers, throttles.BROKER_SETTINGS)})


def warn_of_throttles(admin: Admin, cleared: LeftoverThrottles = NOWHERE) -> None:
    """On a cluster without reassignments: print which throttles are set, and how to clear them.

    cleared  where they have just been cleared, which a broker may not know yet
    """
    brokers, topics = find_throttles(admin)
    leftover = LeftoverThrottles(
        tuple(sorted({*brokers} - {*cleared.brokers})), tuple(sorted({*topics} - {*cleared.topics}))
    )
    for line in render.leftover_throttles(leftover, _unthrottle_command()):
        print_safely(line, err=True)


def unthrottle_cluster(admin: Admin, *, force: bool, dry_run: bool = False) -> Report:
    """Clear all throttles of the cluster. Raises Failure: reassignments are in progress, unless `force`."""
    count = len(admin.list_partition_reassignments())
    if count and not force:
        raise Failure(
            "1 reassignment is still in progress" if count == 1 else f"{count} reassignments are still in progress",
            "Wait for --verify, which clears the throttles; --force clears them now.",
        )
    leftover = find_throttles(admin)
    if dry_run:
        places = [*(f"broker {broker}" for broker in leftover.brokers), *(f"topic {name}" for name in leftover.topics)]
        return dry_runs.report(f"clear the throttle of {place}" for place in places)
    cleared = _clear(admin, leftover.brokers, leftover.topics)
    for broker in admin.describe_cluster(fenced=True).brokers:
        if broker.fenced:
            print_safely(render.throttle_of_dead_broker(broker.id, _unthrottle_command()), err=True)
    data = {"action": "unthrottle", "brokers": list(cleared.places.brokers), "topics": list(cleared.places.topics)}
    return Report("" if cleared.remaining else render.unthrottled(cleared.places), data, cleared.remaining)
