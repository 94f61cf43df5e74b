"""Converts a kafka-gitops state file. Services and roles become the ACLs that kafka-gitops would grant them."""

from collections.abc import Iterator, Mapping, Sequence

from kcli.client.model.acls import CLUSTER, EVERY
from kcli.commands.manifest.plan.conversion import Conversion, Grant, Source
from kcli.manifests.model import PARTITIONS, REPLICAS, Node
from kcli.manifests.notation.acl_sentences import PREFIXED

ROLES = {
    "reader": (Grant(["read"], "topic", EVERY), Grant(["read"], "group", EVERY)),
    "writer": (Grant(["write"], "topic", EVERY),),
    "operator": (
        Grant(["describe"], "cluster", CLUSTER),
        Grant(["describe", "describe-configs"], "topic", EVERY),
        Grant(["read", "describe"], "group", EVERY),
    ),
}
ON_STREAMS_TOPICS = ("read", "write", "describe", "delete", "create", "alter", "alter-configs", "describe-configs")
CONNECT_TOPICS = {"config": "connect-configs", "offset": "connect-offsets", "status": "connect-status"}
CUSTOM_ACLS = {"customServiceAcls": "services", "customUserAcls": "users"}


def included_files(documents: Sequence[Node]) -> list[str]:
    """The files that a state file refers to, relative to its directory."""
    return [name.text() for document in documents for name in Source(document)["settings"]["files"].fields().values()]


def convert(conversion: Conversion, documents: Sequence[Source]) -> None:
    def section(name: str) -> dict[str, Source]:
        return {key: source for document in documents for key, source in document[name].fields().items()}

    missing = Source(Node(None, "", 0))
    configs = section("settings")
    for document in documents:
        document["settings"].ignore("files")
    default_replicas = configs.get("topics", missing)["defaults"]["replication"]
    describes = configs.get("services", missing)["acls"]["describeTopicEnabled"].is_true()
    for name, topic in section("topics").items():
        fields = {PARTITIONS: topic["partitions"], REPLICAS: topic["replication"] or default_replicas}
        conversion.topic(topic, name, {**fields, **topic["configs"].fields()})
    for name, service in section("services").items():
        try:
            conversion.grant(service, service["principal"].text(), *_service(name, service, describes))
        except ValueError as error:
            conversion.skip(service, str(error))
    for user in section("users").values():
        _roles(conversion, user)
    for key, owners in CUSTOM_ACLS.items():
        _custom_acls(conversion, section(key), section(owners))


def _service(name: str, service: Source, describes: bool) -> Iterator[Grant]:
    """Yield the ACL grants of a kafka-gitops service. Raises ValueError if its type is unknown.

    With `describes`, DESCRIBE is also granted on each of its topics.
    """
    kind = service["type"].text()
    yield from _topics(service, describes)
    if kind == "application":
        if service["consumes"].texts():
            yield Grant(["read"], "group", service["group-id"].text(name))
    elif kind == "kafka-streams":
        application = service["application-id"].text(name)
        yield Grant(ON_STREAMS_TOPICS, "topic", application, PREFIXED)
        yield Grant(["read", "describe", "delete"], "group", application)
        yield Grant(["describe-configs"], "cluster", CLUSTER)
    elif kind == "kafka-connect":
        for key, prefix in CONNECT_TOPICS.items():
            yield Grant(["read", "write"], "topic", service["storage-topics"][key].text(f"{prefix}-{name}"))
        yield Grant(["read"], "group", service["group-id"].text(name))
        for connector_name, connector in service["connectors"].fields().items():
            yield from _topics(connector, describes)
            if connector["consumes"].texts():
                yield Grant(["read"], "group", f"connect-{connector_name}")
    else:
        raise ValueError(f"a service of the unknown type '{kind}'")


def _topics(client: Source, describes: bool) -> Iterator[Grant]:
    for key, operation in (("produces", "write"), ("consumes", "read")):
        yield from (Grant([operation] + ["describe"] * describes, "topic", topic) for topic in client[key].texts())


def _roles(conversion: Conversion, user: Source) -> None:
    principal = user["principal"].text()
    for role in user["roles"].texts():
        if role.lower() in ROLES:
            conversion.grant(user, principal, *ROLES[role.lower()])
        else:
            conversion.skip(user["roles"], f"the unknown role {role}")


def _custom_acls(conversion: Conversion, rules_by_owner: Mapping[str, Source], owners: Mapping[str, Source]) -> None:
    for owner, rules in rules_by_owner.items():
        for rule in rules.fields().values():
            principal = rule["principal"].text(owners[owner]["principal"].text() if owner in owners else "")
            pattern = rule["type"].text(), rule["name"].text(), rule["pattern"].text("LITERAL")
            grant = Grant(rule["operation"].texts(), *pattern, rule["host"].text(EVERY), rule["permission"].text())
            conversion.grant(rule, principal, grant)
