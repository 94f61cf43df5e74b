"""kcli topics: list, describe, create, alter, delete topics (bin/kafka-topics.sh)."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import click

from kcli.client.admin import PAGE, Admin
from kcli.client.model import (
    ZERO_ID,
    ConfigEntry,
    ConfigResource,
    NewTopic,
    Partition,
    Topic,
    TopicDescription,
    TopicPartition,
)
from kcli.clock import wall_clock_ms
from kcli.command_line import options
from kcli.command_line.lazy_subcommands import LazySubcommands
from kcli.command_line.options import GivenOptions
from kcli.commands.topics.spellings import SPELLINGS
from kcli.errors import BrokerError, Failure, UsageError
from kcli.printing import print_message
from kcli.report import Report
from kcli.text import spelling
from kcli.text.java import hash_order, set_order
from kcli.topics.plan import selection as plan
from kcli.topics.render import topics as render
from kcli_protocol.errors import ErrorCode

_CHANGE = {"dry-run", "yes"}
_VIEW = {"exclude-internal", "internal", "sizes"}
ACTIONS = {
    "list": options.Action("List the topics.", _VIEW),
    "describe": options.Action(
        "Show the partitions, leaders, replicas and configs of topics.",
        {
            "topic-id",
            "if-exists",
            "topics-with-overrides",
            "partition-size-limit-per-response",
            *plan.CONDITIONS,
            *_VIEW,
        },
    ),
    "create": options.Action(
        "Create a topic.",
        {"partitions", "replication-factor", "replica-assignment", "config", "if-not-exists", *_CHANGE},
        options.Positional("--topic", pair_option="--config"),
    ),
    "alter": options.Action(
        "Increase the partition count of topics.",
        {"partitions", "replica-assignment", "if-exists", "delete-config", *_CHANGE},
    ),
    "delete": options.Action("Delete topics.", {"if-exists", *_CHANGE}),
}
EXAMPLES = """
    kcli topics list --sizes
    kcli topics describe orders --sizes
    kcli topics describe 'orders.*' --under-replicated-partitions
    kcli topics create orders --partitions 3 --config retention.ms=7d
    kcli topics create audit --replication-factor 3 --if-not-exists
    kcli topics alter orders --partitions 6 --dry-run
    kcli topics delete orders --dry-run
    kcli topics delete 'test-.*' --yes
    kcli topics undo
"""
COLLISION = (
    "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. "
    "To avoid issues it is best to use either, but not both."
)
DELETE_CONFIG = (
    "delete-config option is no longer supported and deprecated since version 4.0. "
    "The config will be fully removed in future releases."
)
ID_WINS = "Only topic id will be used when both --topic and --topic-id are specified and topicId is not Uuid.ZERO_UUID"
SILENCE_MS = 1000


class TopicsRequest(NamedTuple):
    """The options of `kcli topics`."""

    topic: str | None
    topic_id: str | None
    partitions: int | None
    replication_factor: int | None
    replica_assignment: str | None
    config: tuple[str, ...]
    if_exists: bool
    if_not_exists: bool
    exclude_internal: bool
    internal: bool
    sizes: bool
    topics_with_overrides: bool
    under_replicated_partitions: bool
    unavailable_partitions: bool
    under_min_isr_partitions: bool
    at_min_isr_partitions: bool
    partition_size_limit_per_response: int
    dry_run: bool
    yes: bool

    def conditions(self) -> list[str]:
        """Return the partition filters that are set, such as --under-replicated-partitions; empty if there are none."""
        flags = {
            plan.UNDER_REPLICATED: self.under_replicated_partitions,
            plan.UNDER_MIN_ISR: self.under_min_isr_partitions,
            plan.AT_MIN_ISR: self.at_min_isr_partitions,
            plan.UNAVAILABLE: self.unavailable_partitions,
        }
        return [condition for condition, is_set in flags.items() if is_set]

    def selects_by_configs(self) -> bool:
        return self.topics_with_overrides or not {plan.UNDER_MIN_ISR, plan.AT_MIN_ISR}.isdisjoint(self.conditions())

    def hides_internal(self) -> bool:
        """Return whether to summarize internal topics in one line.

        kcli's terminal view does so unless internal topics are requested.
        """
        is_requested = self.internal or self.topic is not None or self.topic_id is not None
        return options.shows_terminal_view() and not is_requested


def check_options(parsed: GivenOptions) -> None:
    """Check Kafka's usage rules, in Kafka's order."""
    if parsed.has("delete-config"):
        print_message(DELETE_CONFIG)
    if parsed.has("describe") and parsed.has("if-exists") and not (parsed.has("topic") or parsed.has("topic-id")):
        raise UsageError("--topic or --topic-id is required to describe a topic")
    if not (parsed.has("list") or parsed.has("describe")):
        parsed.need("topic")
    if parsed.has("alter"):
        if parsed.has("config"):
            raise UsageError(
                'Option combination "[[bootstrap-server], [config]]" can\'t be used with option "[alter]" '
                "(To alter topic configurations, the kafka-configs tool can be used.)",
                "Run:",
                command=_as_configs(parsed),
            )
        if parsed.has("replication-factor") and not parsed.has("partitions"):
            raise UsageError(
                'Missing required argument "[partitions]"', "To change the replicas:", command=_as_set_rf(parsed)
            )
        parsed.need("partitions")
    _check_action(parsed, "config", "partitions", "replication-factor", "replica-assignment")
    if parsed.has("create"):
        parsed.forbid("replica-assignment", "partitions", "replication-factor")
    for problem in plan.CONDITIONS:
        _check_action(parsed, problem)
        parsed.forbid(problem, "topics-with-overrides")
    _check_action(parsed, "topics-with-overrides", "sizes", "internal")
    parsed.forbid("internal", "exclude-internal")
    _check_action(parsed, "if-exists", "if-not-exists", "exclude-internal", "dry-run", "yes")


def _check_action(parsed: GivenOptions, *names: str) -> None:
    """Raise UsageError if an option in `names` is combined with an action, such as --list, that does not accept it."""
    for name in names:
        parsed.forbid(name, *(action for action in ACTIONS if name not in ACTIONS[action].options))


@click.command(
    cls=options.Tool,
    subcommands=LazySubcommands(dict.fromkeys(("history", "undo"), "kcli.commands.topics.journal")),
    actions=ACTIONS,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--topic", default_action="describe", is_typed_once=True),
    spellings=SPELLINGS,
    kafka=options.KafkaTool(
        purpose="Create, delete, describe, or change a topic.", envelope="Error while executing topic command : "
    ),
)
@click.option(
    "--topic",
    metavar="REGEX",
    shell_complete=options.topic_names,
    help="A topic name or regular expression; with --create, the name of the new topic.",
)
@click.option("--topic-id", metavar="UUID", help="Describe the topic with this id.")
@click.option(
    "--partitions",
    type=options.INT,
    metavar="N",
    help="The number of partitions. Default: the broker's num.partitions.",
)
@click.option(
    "--replication-factor",
    type=options.INT,
    metavar="N",
    help="The number of replicas per partition. Default: the broker's default.replication.factor.",
)
@click.option(
    "--replica-assignment",
    metavar="0:1,1:2,...",
    help="Assign replicas manually: commas separate partitions, and colons separate brokers.",
)
@click.option(
    "--config",
    metavar="KEY=VALUE",
    multiple=True,
    shell_complete=options.config_names("topic"),
    help="A config override for the new topic; repeatable.",
)
@click.option(
    "--delete-config", metavar="KEY", multiple=True, expose_value=False, help="Deprecated and ignored, as in Kafka."
)
@click.option(
    "--if-exists", is_flag=True, help="With --describe, --alter or --delete: succeed if the topic does not exist."
)
@click.option("--if-not-exists", is_flag=True, help="With --create: succeed if the topic already exists.")
@click.option("--exclude-internal", is_flag=True, help="With --list or --describe: exclude internal topics.")
@click.option("--internal", is_flag=True, help="On a terminal, show each internal topic instead of a one-line summary.")
@click.option(
    "--sizes",
    is_flag=True,
    help="Also show size, last produce time, and record counts (--list) or offsets (--describe).",
)
@click.option("--topics-with-overrides", is_flag=True, help="Describe only topics with config overrides.")
@click.option("--under-replicated-partitions", is_flag=True, help="Describe only partitions with out-of-sync replicas.")
@click.option("--unavailable-partitions", is_flag=True, help="Describe only partitions without a leader.")
@click.option("--under-min-isr-partitions", is_flag=True, help="Describe only partitions below min.insync.replicas.")
@click.option("--at-min-isr-partitions", is_flag=True, help="Describe only partitions at min.insync.replicas.")
@click.option(
    "--partition-size-limit-per-response",
    type=options.INT,
    default=PAGE,
    metavar="N",
    help=f"With --describe: the maximum number of partitions per response. Default: {PAGE}.",
)
@options.dry_run
@options.yes
@options.connection
@options.output
@options.gathered(request=TopicsRequest)
def command(admin: Admin, action: str, request: TopicsRequest) -> Report:
    """List, describe, create, alter or delete topics."""
    bodies = {"list": list_, "describe": describe, "create": create, "alter": alter, "delete": delete}
    admin.fail_over_quota()
    return bodies[action](admin, request)


def list_(admin: Admin, request: TopicsRequest) -> Report:
    matches = plan.topic_matcher(request.topic, exclude_internal=request.exclude_internal)
    topics = [listed for listed in admin.list_topics() if matches(listed.name)]
    if request.sizes or options.shows_terminal_view():
        # Imported late: scripts do not need kcli's own tables.
        from kcli.commands.topics import overview

        return overview.topic_list(
            admin, topics, request.topic, with_sizes=request.sizes, hides_internal=request.hides_internal()
        )
    return Report(render.names(topics), {"topics": render.listing_data(topics)})


def describe(admin: Admin, request: TopicsRequest) -> Report:
    if request.if_exists and request.topic is not None and request.topic_id is not None:
        print_message(ID_WINS, on_stdout=True)
    described = _topics_to_describe(admin, request)
    configs, config_errors = _topic_configs(admin, described)
    # Kafka's tool fails without the configs, and some options select by them.
    if config_errors and (request.selects_by_configs() or not options.shows_terminal_view()):
        raise next(iter(config_errors.values()))
    topics, unknown_reason = _describe_details(admin, described, configs)
    silent_brokers = () if unknown_reason is None else _silent_brokers(admin)
    problems = request.conditions()
    text: dict[str, list[str]] = {topic.topic.name: [] for topic in topics}
    shown: list[tuple[TopicDescription, Sequence[Partition]]] = []
    if problems:
        alive = frozenset(broker.id for broker in admin.describe_cluster().brokers if not broker.fenced)
        for topic in topics:
            partitions = plan.unhealthy_partitions(topic, problems, alive.difference(silent_brokers), silent_brokers)
            text[topic.topic.name] = [render.partition(topic, partition) for partition in partitions]
            shown += [(topic, partitions)] if partitions else []
    else:
        for topic in topics:
            if request.topics_with_overrides and not topic.configs:
                continue
            lines = text[topic.topic.name]
            lines.append(render.header(topic))
            if not request.topics_with_overrides:
                lines += [render.partition(topic, partition) for partition in topic.topic.partitions]
            shown.append((topic, topic.topic.partitions))
    printed = "".join(line for name in hash_order(text) for line in text[name])
    failures = () if unknown_reason is None else tuple(render.uncontrolled(unknown_reason, silent_brokers))
    size_data: Mapping[TopicPartition, Mapping[str, object]] = {}
    sizes = None
    if request.sizes and shown:
        # Imported late: few calls request sizes.
        from kcli.commands.topics import size_cells
        from kcli.commands.topics.sizes import query_sizes

        leaders = {
            TopicPartition(topic.topic.name, partition.id): partition.leader
            for topic, partitions in shown
            for partition in partitions
        }
        sizes, unknown_sizes = query_sizes(admin, leaders)
        size_data = {tp: size_cells.partition_data(size) for tp, size in sizes.items()}
        printed += f"\n{size_cells.size_table(sizes, wall_clock_ms())}"
        failures += unknown_sizes
    data = [render.data(topic, partitions, size_data) for topic, partitions in shown]
    document = {"topics": data} if unknown_reason is None else {"topics": data, "reassignmentsKnown": False}
    if options.shows_terminal_view():
        from kcli.command_line import unknown
        from kcli.commands.topics import overview, views

        view = overview.description_text(
            shown,
            sizes,
            problems,
            has_topics=bool(topics),
            only_configs=request.topics_with_overrides,
            hides_internal=request.hides_internal(),
        )
        failures += unknown.unread_configs(config_errors)
        return Report(view, document, failures, alarms=views.ALARMS)
    return Report(printed, document, failures)


def create(admin: Admin, request: TopicsRequest) -> Report:
    topic = request.topic
    partitions = request.partitions
    replication_factor = request.replication_factor
    assignment = plan.parse_assignment(request.replica_assignment) if request.replica_assignment else ()
    pairs = plan.split_config_lists(request.config) if options.is_short_form() else request.config
    configs = _check_configs(plan.parse_configs(pairs))
    if not topic:
        raise Failure("The given topic name '' cannot be represented in a request.")
    if ("." in topic or "_" in topic) and not options.is_short_form_on_terminal():
        print_message(COLLISION, on_stdout=True)
    if replication_factor is not None and not 1 <= replication_factor <= plan.MAX_REPLICATION_FACTOR:
        raise Failure(f"The replication factor must be between 1 and {plan.MAX_REPLICATION_FACTOR} inclusive")
    if partitions is not None and partitions < 1:
        raise Failure("The partitions must be greater than 0")
    new_topic = NewTopic(topic, partitions, replication_factor, assignment, configs)
    if request.dry_run:
        (created,) = admin.create_topics([new_topic], validate_only=True)
    else:
        # Only changes need this module, so listing starts without it.
        from kcli.commands.topics import change

        created = change.create(admin, new_topic)
    if isinstance(created, BrokerError):
        if request.if_not_exists and created.code == ErrorCode.TOPIC_ALREADY_EXISTS:
            text = f"Topic {topic} exists already.\n" if options.shows_terminal_view() else ""
            return Report(text, {"created": [], "dryRun": request.dry_run})
        raise created
    return Report(
        render.created(created, configs, dry_run=request.dry_run),
        {"created": [render.created_data(created)], "dryRun": request.dry_run},
    )


def alter(admin: Admin, request: TopicsRequest) -> Report:
    from kcli.commands.topics import change

    partitions = request.partitions
    assert partitions is not None
    replicas = plan.parse_assignment(request.replica_assignment) if request.replica_assignment else ()
    topics, by_expression = _topics_to_change(admin, request)
    for topic in topics:
        if ignored := plan.ignored_assignments(topic, replicas):
            print_message(render.ignored_assignments_note(topic.name, ignored))
    # The option lists all partitions; the brokers expect the assignments of the added partitions only.
    assignments = {topic.name: replicas[len(topic.partitions) :] for topic in topics} if replicas else None
    chosen = change.ChosenTopics(topics, by_expression, dry_run=request.dry_run, yes=request.yes)
    _raise_first_rejection(change.grow(admin, chosen, partitions, assignments))
    grown = [(topic.name, len(topic.partitions), partitions) for topic in topics]
    text = render.grown_topics(grown, dry_run=request.dry_run) if _reports_change(request) else ""
    return Report(text, {"altered": render.grown_data(grown), "dryRun": request.dry_run})


def delete(admin: Admin, request: TopicsRequest) -> Report:
    from kcli.commands.topics import change

    topics, by_expression = _topics_to_change(admin, request)
    names = [deleted.name for deleted in topics]
    chosen = change.ChosenTopics(topics, by_expression, dry_run=request.dry_run, yes=request.yes)
    _raise_first_rejection(change.delete(admin, chosen))
    text = render.deleted(topics, dry_run=request.dry_run) if _reports_change(request) else ""
    if not topics and options.shows_terminal_view():
        text = f"No topic matches '{request.topic}'.\n"
    return Report(text, {"deleted": names, "dryRun": request.dry_run})


def _reports_change(request: TopicsRequest) -> bool:
    """Whether to print the result of --alter or --delete, for which Kafka's tool prints nothing."""
    return request.dry_run or options.shows_terminal_view()


def _topics_to_change(admin: Admin, request: TopicsRequest) -> tuple[tuple[Topic, ...], bool]:
    """The topics to alter or to delete, and whether an expression matched some of them.

    Warns about matching topics that are skipped. Raises Failure if there is no topic to change, without --if-exists.
    """
    topic = request.topic
    assert topic is not None
    name = plan.single_name(topic)
    choice = plan.TopicChoice((name,)) if name else plan.choose_topics(topic, admin.list_topics())
    if choice.internal:
        print_message(render.internal_topics_note(choice.internal))
    if choice.spared:
        print_message(render.spared_note(topic, choice.spared))
    topics = admin.describe_topics(choice.names)
    if request.topic_id is not None:
        requested_id = plan.parse_topic_id(request.topic_id)
        topics = tuple(described for described in topics if described.id == requested_id)
    if topic and not topics and not request.if_exists:
        if choice.internal:
            raise Failure(f"'{topic}' matches only internal topics", "Specify the topic by its exact name.")
        raise _unknown_topic(admin, topic)
    return topics, choice.matched


def _unknown_topic(admin: Admin, topic: str) -> Failure:
    """The failure for a topic that does not exist, with a suggestion."""
    names = (listed.name for listed in admin.list_topics())
    if options.shows_terminal_view():
        from kcli.commands.topics import views

        return Failure(f"Topic '{topic}' does not exist", views.similar_topics(topic, names))
    suggestion = spelling.did_you_mean(topic, names) if plan.listed_names(topic) else None
    return Failure(f"Topic '{topic}' does not exist as expected", suggestion)


def _topics_to_describe(admin: Admin, request: TopicsRequest) -> tuple[Topic, ...]:
    """Return the topics that the options specify. Without --if-exists, raises Failure if there are none."""
    topic = request.topic
    topic_id = ZERO_ID if request.topic_id is None else plan.parse_topic_id(request.topic_id)
    if topic_id != ZERO_ID:
        topics = admin.describe_topics_by_id([topic_id])
        if not topics and not request.if_exists:
            raise Failure(f"TopicId '{topic_id}' does not exist as expected")
        return topics
    matches = plan.topic_matcher(topic, exclude_internal=request.exclude_internal)
    name = plan.single_name(topic)
    if topic is None:
        names = None
    else:
        names = [name] if name else [listed.name for listed in admin.list_topics() if matches(listed.name)]
    topics = admin.describe_topics(names, page=request.partition_size_limit_per_response)
    topics = tuple(described for described in topics if matches(described.name))
    if topic and not topics and not request.if_exists:
        raise _unknown_topic(admin, topic)
    return topics


def _silent_brokers(admin: Admin) -> tuple[int, ...]:
    """Return the brokers that do not respond. Without a controller, the other brokers still consider them alive."""
    brokers = [ConfigResource("broker", str(broker.id)) for broker in admin.describe_cluster().brokers]
    with admin.within(SILENCE_MS):
        results = admin.describe_configs(brokers, ["broker.id"])
    codes = {broker: result.code for broker, result in results.items() if isinstance(result, BrokerError)}
    return tuple(int(broker.name) for broker in brokers if codes.get(broker) == ErrorCode.NETWORK_EXCEPTION)


def _topic_configs(
    admin: Admin, topics: Sequence[Topic]
) -> tuple[dict[str, Sequence[ConfigEntry]], dict[str, BrokerError]]:
    """The configs of the topics, and the error for each topic whose configs could not be read."""
    resources = [ConfigResource("topic", topic.name) for topic in topics]
    try:
        responses = admin.describe_configs(resources, defaults=[plan.MIN_ISR]) if resources else {}
    except BrokerError as error:
        return {}, {topic.name: error for topic in topics}
    configs: dict[str, Sequence[ConfigEntry]] = {}
    errors: dict[str, BrokerError] = {}
    for resource, response in responses.items():
        if isinstance(response, BrokerError):
            errors[resource.name] = response
        else:
            configs[resource.name] = response
    return configs, errors


def _describe_details(
    admin: Admin, topics: Sequence[Topic], configs: Mapping[str, Sequence[ConfigEntry]]
) -> tuple[tuple[TopicDescription, ...], str | None]:
    """Return the topic descriptions with configs and reassignments, and any error from listing reassignments.

    The error is None if there was none.
    """
    if not topics:
        return (), None
    from kcli.commands.topics.reassignments import query_reassignments  # imported late: listing names does not need it

    reassignments, unknown_reason = query_reassignments(admin)
    return plan.combine_descriptions(topics, lambda name: configs.get(name, ()), reassignments), unknown_reason


def _raise_first_rejection(errors: Mapping[str, BrokerError | None]) -> None:
    rejections = {name: error for name in set_order(errors) if (error := errors[name])}
    if rejections:
        first, *others = rejections
        if others:
            rejections[first].advice = f"These topics also failed: {render.few_names(others)}."
        raise rejections[first]


def _as_configs(parsed: GivenOptions) -> tuple[str, ...]:
    """Return the `kcli configs` command that makes the requested config change."""
    pairs = (text.partition("=") for text in parsed.values("config"))
    new = ",".join(f"{name}=[{value}]" if "," in value else f"{name}={value}" for name, _, value in pairs)
    return ("configs", "--alter", "--topic", (parsed.values("topic") or ["TOPIC"])[-1], "--add-config", new)


def _as_set_rf(parsed: GivenOptions) -> tuple[str, ...]:
    """Return the `kcli reassign set-rf` command that plans the requested replication factor."""
    topic, replicas = (
        (parsed.values(name) or [word])[-1] for name, word in (("topic", "TOPIC"), ("replication-factor", "N"))
    )
    return ("reassign", "set-rf", "--topic", topic, replicas)


def _check_configs(configs: Mapping[str, str]) -> Mapping[str, str]:
    """Validate a new topic's configs, and return them with units converted. Raises Failure with Kafka's message."""
    if configs:
        # The table of configs is needed only here.
        from kcli import server_files

        configs = server_files.without_units(configs)
        server_files.check_topic_configs(configs)
    return configs
