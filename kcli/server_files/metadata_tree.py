"""The metadata image as the tree of kafka-metadata-shell.sh, formatted as in Apache Kafka 4.4.0.

root = image_tree(image)
root["image"]["topics"]["byName"]["orders"]["0"]    # "PartitionRegistration(replicas=[1, 2], ..."
"""

from collections.abc import Collection, Iterable, Mapping
from datetime import UTC, datetime, timedelta
from uuid import UUID

from kcli import KAFKA_VERSION
from kcli.server_files.metadata_node import MetadataDirectory, Node
from kcli_protocol.ids import uuid_text
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.image import RECOVERED, Broker, Controller, Image, Partition, Resource, Topic
from kcli_server.model.configs.definition import ResourceType
from kcli_server.model.features import METADATA_VERSION, NAMES

COMMIT = "1156b2752aaa28ea"  # of Apache Kafka 4.4.0, which its shell shows
LEVEL = "finalized_"
PROTOCOLS = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
MECHANISMS = {"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}
ACL_RESOURCES = ("UNKNOWN", "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER")
RESOURCE_TYPES = {int(resource_type): resource_type.name for resource_type in ResourceType}  # of configs
PATTERNS = ("UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED")
OPERATIONS = (
    "UNKNOWN", "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
    "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT",
)  # fmt: skip
PERMISSIONS = ("UNKNOWN", "ANY", "DENY", "ALLOW")
OPEN_ENDED = 32767  # the highest level of a feature without an upper limit
LATEST_S = 253_402_300_799  # the end of the year 9999, which is as far as dates go


def image_tree(image: Image, cordon_unreported: Collection[int] = ()) -> MetadataDirectory:
    """Return a metadata image as a tree.

    `cordon_unreported` has the brokers that have not reported cordoned directories.
    """
    return _static(
        {"image": _image(image, cordon_unreported), "local": _static({"version": KAFKA_VERSION, "commitId": COMMIT})}
    )


def _image(image: Image, cordon_unreported: Collection[int]) -> MetadataDirectory:
    return _static(
        {
            "acls": _static(
                {"byId": MetadataDirectory({uuid_text(id_): rule for id_, rule in image.acls.items()}, _acl)}
            ),
            "clientQuotas": MetadataDirectory(
                {_entity(item): values for item, values in image.quotas.items()}, _static
            ),
            "cluster": _static(
                {
                    "brokers": MetadataDirectory(
                        {str(id_): broker for id_, broker in image.brokers.items()},
                        lambda broker: _broker(broker, broker.broker_id in cordon_unreported),
                    ),
                    "controllers": MetadataDirectory(
                        {str(id_): node for id_, node in image.controllers.items()}, _controller
                    ),
                }
            ),
            "configs": MetadataDirectory({_resource(item): values for item, values in image.configs.items()}, _static),
            "delegationToken": MetadataDirectory(image.tokens, _token),
            "features": _static(_features(image.features)),
            "producerIds": _static({"nextProducerId": str(image.next_producer_id or -1)}),
            "provenance": _provenance(image),
            "scram": _static({name: _scram(image, number) for name, number in MECHANISMS.items()}),
            "topics": _static(
                {
                    "byId": MetadataDirectory(
                        {uuid_text(item.topic_id): item for item in image.topics.values()}, _topic
                    ),
                    "byName": MetadataDirectory(image.topics, _topic),
                }
            ),
        }
    )


def _static(nodes: Mapping[str, Node]) -> MetadataDirectory:
    return MetadataDirectory(nodes, lambda node: node)


def _topic(topic: Topic) -> MetadataDirectory:
    partitions = {str(index): partition_text(partition) for index, partition in topic.partitions.items()}
    return _static({"name": topic.name, "id": uuid_text(topic.topic_id), **partitions})


def partition_text(partition: Partition) -> str:
    state = "RECOVERED" if partition.leader_recovery_state == RECOVERED else "RECOVERING"
    return (
        f"PartitionRegistration(replicas={_list(partition.replicas)}, directories={_ids(partition.directories)}, "
        f"isr={_list(partition.isr)}, removingReplicas={_list(partition.removing_replicas)}, "
        f"addingReplicas={_list(partition.adding_replicas)}, elr={_list(partition.elr)}, "
        f"lastKnownElr={_list(partition.last_known_elr)}, leader={partition.leader}, leaderRecoveryState={state}, "
        f"leaderEpoch={partition.leader_epoch}, partitionEpoch={partition.partition_epoch})"
    )


def _broker(broker: Broker, cordon_unreported: bool) -> str:
    cordoned = "null" if cordon_unreported else _ids(broker.cordoned_directories)
    rack = "Optional.empty" if broker.rack is None else f"Optional[{broker.rack}]"
    return (
        f"BrokerRegistration(id={broker.broker_id}, epoch={broker.epoch}, {_node(broker)}, rack={rack}, "
        f"fenced={_flag(broker.fenced)}, inControlledShutdown={_flag(broker.in_controlled_shutdown)}, "
        f"isMigratingZkBroker={_flag(broker.is_migrating_zk_broker)}, directories={_ids(broker.directories)}, "
        f"cordonedDirectories={cordoned})"
    )


def _controller(node: Controller) -> str:
    incarnation, rest = _node(node).split(", ", 1)
    ready = _flag(node.zk_migration_ready)
    return f"ControllerRegistration(id={node.controller_id}, {incarnation}, zkMigrationReady={ready}, {rest})"


def _node(node: Broker | Controller) -> str:
    listeners = ", ".join(
        f"Endpoint(listenerName='{item.name}', securityProtocol={_name(PROTOCOLS, item.security_protocol)}, "
        f"host='{item.host}', port={item.port})"
        for item in sorted(node.end_points, key=lambda item: item.name)
    )
    features = ", ".join(
        f"{item.name}: {_range(item.min_supported_version, item.max_supported_version)}"
        for item in sorted(node.features, key=lambda item: item.name)
    )
    return f"incarnationId={uuid_text(node.incarnation_id)}, listeners=[{listeners}], supportedFeatures={{{features}}}"


def _range(min_level: int, max_level: int) -> str:
    return (
        str(min_level)
        if min_level == max_level
        else f"{min_level}+"
        if max_level == OPEN_ENDED
        else f"{min_level}-{max_level}"
    )


def _acl(rule: r.AccessControlEntryRecord) -> str:
    return (
        f"StandardAcl[resourceType={_name(ACL_RESOURCES, rule.resource_type)}, resourceName={rule.resource_name}, "
        f"patternType={_name(PATTERNS, rule.pattern_type)}, principal={rule.principal}, host={rule.host}, "
        f"operation={_name(OPERATIONS, rule.operation)}, permissionType={_name(PERMISSIONS, rule.permission_type)}]"
    )


def _features(levels: Mapping[str, int]) -> dict[str, Node]:
    metadata_level = levels.get(METADATA_VERSION)
    version = "Optional.empty" if metadata_level is None else f"Optional[{NAMES.get(metadata_level, metadata_level)}]"
    other_levels = {f"{LEVEL}{name}": str(level) for name, level in levels.items() if name != METADATA_VERSION}
    return {"metadataVersion": version, **other_levels}


def _entity(entity: Iterable[r.QuotaEntity]) -> str:
    """Format a quota entity as `clientId(a)_user(b)`; a default entity has an empty name."""
    labels = {"client-id": "clientId", "ip": "ip", "user": "user"}
    names = {part.entity_type: part.entity_name for part in entity}
    named_parts = {type_: names[type_] or "" for type_ in labels if type_ in names}
    return "_".join(f"{labels[type_]}({_escaped(name)})" for type_, name in named_parts.items())


def _escaped(name: str) -> str:
    return name.replace("\\", "\\\\").replace("(", "\\(").replace(")", "\\)")


def _resource(resource: Resource) -> str:
    type_ = RESOURCE_TYPES.get(resource.type, "UNKNOWN")
    return f"{type_}:{resource.name}" if resource.name else type_


def _provenance(image: Image) -> str:
    seconds, ms = divmod(image.timestamp_ms, 1000)
    moment = datetime(1970, 1, 1, tzinfo=UTC) + timedelta(seconds=min(seconds, LATEST_S))
    fraction = f".{ms:03}".rstrip("0") if ms else ""
    return f"offset {image.offset}, epoch {image.epoch}, time {moment:%Y-%m-%dT%H:%M:%S}{fraction}Z[UTC]"


def _scram(image: Image, mechanism: int) -> MetadataDirectory:
    users = {user: credential for (number, user), credential in image.scram.items() if number == mechanism}
    return MetadataDirectory(users, _credential)


def _credential(credential: r.UserScramCredentialRecord) -> str:
    return (
        f"ScramCredentialData(salt={credential.salt.hex()}, storedKey={credential.stored_key.hex()}, "
        f"serverKey={credential.server_key.hex()}, iterations={credential.iterations})"
    )


def _token(token: r.DelegationTokenRecord) -> str:
    return (
        f"DelegationTokenDatatokenId={token.token_id}(owner={token.owner}(tokenRequester={token.requester}"
        f"(renewers={' '.join(token.renewers)}, issueTimestamp={token.issue_timestamp}, "
        f"maxTimestamp={token.max_timestamp}), expiryTimestamp={token.expiration_timestamp}"
    )


def _list(values: Iterable[int]) -> str:
    return f"[{', '.join(map(str, values))}]"


def _ids(values: Iterable[UUID]) -> str:
    return f"[{', '.join(map(uuid_text, values))}]"


def _flag(value: bool) -> str:
    return "true" if value else "false"


def _name(names: tuple[str, ...], number: int) -> str:
    return names[number] if 0 <= number < len(names) else names[0]
