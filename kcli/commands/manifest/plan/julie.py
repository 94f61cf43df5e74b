"""Converts JulieOps topologies and plans to a manifest.

Assumes JulieOps' default configs: names such as context.project.topic, and separate ACLs for each topic.
"""

from collections.abc import Iterator, Mapping, Sequence

from kcli.client.model.acls import CLUSTER, EVERY
from kcli.client.model.quotas import USER
from kcli.commands.manifest.plan.conversion import Conversion, Grant, Source, overriding
from kcli.manifests.kinds.topics import TOPIC_FIELDS
from kcli.manifests.notation.acl_sentences import LITERAL, PREFIXED
from kcli.manifests.notation.names import USER_TYPE

NOT_IN_NAMES = ("context", "projects", "platform", "special_topics")
CONNECT_TOPICS = {
    "status_topic": "connect-status",
    "offset_topic": "connect-offsets",
    "configs_topic": "connect-configs",
}
ON_SCHEMAS_TOPIC = ("create", "describe-configs", "describe", "write", "read")


def convert(conversion: Conversion, documents: Sequence[Source]) -> None:
    plans = {name: plan for document in documents for name, plan in document["plans"].fields().items()}
    for document in documents:
        if not document["context"]:
            continue
        others = [source.text() for key, source in document.fields().items() if key not in NOT_IN_NAMES]
        context = ".".join([document["context"].text(), *others])
        for project in document["projects"].rows():
            _project(conversion, project, f"{context}.{project['name'].text()}.", plans)
        for topic in document["special_topics"].rows():
            _topic(conversion, topic, topic["name"].text(), [topic], plans)
        _platform(conversion, document["platform"])


def _project(conversion: Conversion, project: Source, prefix: str, plans: Mapping[str, Source]) -> None:
    for topic in project["topics"].rows():
        name = prefix + ".".join([topic["name"].text(), *topic["dataType"].texts()])
        _topic(conversion, topic, name, [project, topic], plans)
    for application in project["streams"].rows():
        conversion.grant(application, application["principal"].text(), *_streams(application, prefix))
    connectors = project["connectors"]
    for connector in connectors.rows() or connectors["access_control"].rows():
        conversion.grant(connector, connector["principal"].text(), *_connector(connector))


def _topic(
    conversion: Conversion, topic: Source, name: str, owners: Sequence[Source], plans: Mapping[str, Source]
) -> None:
    """Convert a JulieOps topic to a manifest topic, with ACLs for the consumers and producers in `owners`."""
    plan = topic["plan"].text()
    configs = topic["config"].fields()
    if plan in plans:
        plans[plan].ignore("alias")
        configs = overriding(plans[plan]["config"].fields(), configs)
    elif plan:
        conversion.skip(topic["plan"], f"the configs of plan {plan}: also pass the plans file")
    topic.ignore("metadata")
    conversion.topic(topic, name, {TOPIC_FIELDS.get(key, key): value for key, value in configs.items()})
    for owner in owners:
        for consumer in owner["consumers"].rows():
            group = Grant(["read"], "group", *_pattern(consumer["group"].text(EVERY)))
            conversion.grant(consumer, consumer["principal"].text(), Grant(["describe", "read"], "topic", name), group)
        for producer in owner["producers"].rows():
            conversion.grant(producer, producer["principal"].text(), *_producer(producer, name))


def _pattern(name: str) -> tuple[str, str]:
    return (name[:-1], PREFIXED) if name.endswith("*") and name != EVERY else (name, LITERAL)


def _producer(producer: Source, topic: str) -> Iterator[Grant]:
    yield Grant(["describe", "write"], "topic", topic)
    transactional_id = producer["transactionId"].text()
    idempotence = producer["idempotence"].text()
    if transactional_id:
        yield Grant(["describe", "write"], "transactional-id", *_pattern(transactional_id))
    if transactional_id or idempotence:
        yield Grant(["idempotent-write"], "cluster", CLUSTER)


def _named_topics(client: Source) -> Iterator[Grant]:
    for operation in ("read", "write"):
        yield from (Grant([operation], "topic", topic) for topic in client["topics"][operation].texts())


def _streams(application: Source, project_prefix: str) -> Iterator[Grant]:
    prefix = application["applicationId"].text(project_prefix)
    yield from _named_topics(application)
    yield Grant(["all"], "topic", prefix, PREFIXED)
    yield Grant(["read"], "group", prefix, PREFIXED)
    if application["exactlyOnce"].is_true():
        yield Grant(["write", "describe"], "transactional-id", prefix, PREFIXED)


def _connector(connector: Source) -> Iterator[Grant]:
    yield from _named_topics(connector)
    yield from (Grant(["read", "write"], "topic", connector[key].text(name)) for key, name in CONNECT_TOPICS.items())
    yield Grant(["create"], "cluster", CLUSTER)
    yield Grant(["read"], "group", connector["group"].text("connect-cluster"))


def _platform(conversion: Conversion, platform: Source) -> None:
    for quota in platform["kafka"]["quotas"].rows():
        if user := quota["principal"].text().removeprefix(USER_TYPE):
            conversion.quotas(((USER, user),), quota.fields())
    for registry in platform["schema_registry"]["instances"].rows():
        conversion.grant(
            registry,
            registry["principal"].text(),
            Grant(ON_SCHEMAS_TOPIC, "topic", registry["topic"].text("_schemas")),
            Grant(["describe"], "topic", registry["consumer_offsets_topic"].text("__consumer_offsets")),
            Grant(["read"], "group", registry["group"].text("schema-registry")),
        )
