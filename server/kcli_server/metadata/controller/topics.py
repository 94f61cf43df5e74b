"""CreateTopics and DeleteTopics.

Each topic of a request succeeds or fails independently. The error messages are Kafka's.

Source: KIP-4 (create, delete), KIP-516 (topic ids), KIP-525 (the configs of a new topic), KIP-599 (limits).
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import partial

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import METADATA_TOPIC, ZERO_UUID, TopicId
from kcli_protocol.messages.create_topics import (
    CreatableTopic,
    CreatableTopicConfigs,
    CreatableTopicResult,
    CreateTopicsRequest,
    CreateTopicsResponse,
)
from kcli_protocol.messages.delete_topics import (
    DeletableTopicResult,
    DeleteTopicsRequest,
    DeleteTopicsResponse,
    DeleteTopicState,
)
from kcli_server.metadata.config_descriptions import (
    DescribedConfig,
    describe_internal_configs,
    describe_topic_defaults,
    with_overrides,
)
from kcli_server.metadata.configs_lookup import StaticConfigs, broker_configs
from kcli_server.metadata.controller.configs import new_topic_config_records
from kcli_server.metadata.controller.controller_result import ChargeQuota, ControllerResult, no_quota
from kcli_server.metadata.controller.new_partitions import assign_partitions, place_partitions
from kcli_server.metadata.controller.replica_placement import RandomBelow
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import ConfigRecord, PartitionRecord, Record, RemoveTopicRecord, TopicRecord
from kcli_server.model import topic_names

MAX_PARTITIONS_PER_REQUEST = 10_000
DEFAULT = -1

TOO_MANY = "Excessively large number of partitions per request."

NewId = Callable[[], TopicId]


def create_topics(
    image: Image,
    static: StaticConfigs,
    request: CreateTopicsRequest,
    new_id: NewId,
    random_below: RandomBelow,
    max_partitions: int = MAX_PARTITIONS_PER_REQUEST,
    charge_quota: ChargeQuota = no_quota,
    *,
    ignores_case: bool = False,
) -> ControllerResult[CreateTopicsResponse]:
    """Create topics, or only check whether they could be created.

    random_below    chooses the order of brokers in the placement of replicas
    max_partitions  the limit for all topics together
    charge_quota    raises Rejected if the client's quota does not allow so many partitions
    ignores_case    whether the file system uses the same directory for names that only differ in case
    Errors of single topics: INVALID_CONFIG, INVALID_PARTITIONS, INVALID_REPLICA_ASSIGNMENT, INVALID_REPLICATION_FACTOR,
    INVALID_REQUEST, INVALID_TOPIC_EXCEPTION, POLICY_VIOLATION, THROTTLING_QUOTA_EXCEEDED, TOPIC_ALREADY_EXISTS.
    """
    records: list[Record] = []
    results = []
    name_counts = Counter(topic.name for topic in request.topics)
    response_configs = _ResponseConfigs(image, static)
    # An index of the names that collide, so that not every new topic is compared with all topics.
    collision_keys = partial(topic_names.keys, ignores_case=ignores_case)
    names_by_key = {key: name for name in image.topics for key in collision_keys(name)}
    for topic in {topic.name: topic for topic in request.topics}.values():
        keys = collision_keys(topic.name)
        try:
            if name_counts[topic.name] > 1:
                raise Rejected(ErrorCode.INVALID_REQUEST, "Duplicate topic name.")
            check_new_topic_name(
                image, topic.name, next((names_by_key[key] for key in keys if key in names_by_key), None)
            )
            topic_id = new_id()
            configs = _config_records(image, static, topic)
            partitions = _partition_records(image, static, topic, topic_id, random_below, max_partitions)
            charge_quota(len(partitions))
        except Rejected as error:
            results.append(CreatableTopicResult(topic.name, error_code=error.code, error_message=error.message))
            continue
        max_partitions -= len(partitions)
        records += (TopicRecord(topic.name, topic_id), *configs, *partitions)
        names_by_key |= dict.fromkeys(keys, topic.name)
        results.append(
            CreatableTopicResult(
                topic.name,
                topic_id,
                error_message=None,
                num_partitions=len(partitions),
                replication_factor=len(partitions[0].replicas),
                configs=response_configs.of_topic(configs),
            )
        )
    response = CreateTopicsResponse(topics=results)
    return ControllerResult(() if request.validate_only else tuple(records), response)


def check_new_topic_name(image: Image, name: str, colliding_topic: str | None) -> None:
    """Check that a topic with this name can be created. Raises Rejected."""
    topic_names.check(name)
    if name == METADATA_TOPIC:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"Creation of internal topic {METADATA_TOPIC} is prohibited.")
    if name in image.topics:
        raise Rejected(ErrorCode.TOPIC_ALREADY_EXISTS, f"Topic '{name}' already exists.")
    if colliding_topic is not None:
        message = f"Topic '{name}' collides with existing topic: {colliding_topic}"
        raise Rejected(ErrorCode.INVALID_TOPIC_EXCEPTION, message)


def _config_records(image: Image, static: StaticConfigs, topic: CreatableTopic) -> tuple[Record, ...]:
    """Validate a new topic's configs, and return the ConfigRecords that store them. Raises Rejected."""
    null_names = [config.name for config in topic.configs if config.value is None]
    if null_names:
        raise Rejected(ErrorCode.INVALID_CONFIG, f"Null value not supported for topic configs: {','.join(null_names)}")
    overrides = {config.name: config.value or "" for config in topic.configs}
    return new_topic_config_records(image, static, topic.name, overrides)


def _partition_records(
    image: Image,
    static: StaticConfigs,
    topic: CreatableTopic,
    topic_id: TopicId,
    random_below: RandomBelow,
    max_partitions: int,
) -> tuple[PartitionRecord, ...]:
    """Return the records of a new topic's partitions, with the request's manual assignment or automatic placement.

    Raises Rejected.
    """
    if len(topic.assignments) > max_partitions:
        raise Rejected(ErrorCode.POLICY_VIOLATION, TOO_MANY)
    if topic.assignments:
        return assign_partitions(image, topic_id, 0, _replica_lists(topic), None)
    if topic.replication_factor != DEFAULT and topic.replication_factor < 1:
        raise Rejected(
            ErrorCode.INVALID_REPLICATION_FACTOR,
            "Replication factor must be larger than 0, or -1 to use the default value.",
        )
    if topic.num_partitions != DEFAULT and topic.num_partitions < 1:
        raise Rejected(ErrorCode.INVALID_PARTITIONS, "Number of partitions was set to an invalid non-positive value.")
    configs = broker_configs(image, static)
    count = _or_default(topic.num_partitions, configs.value("num.partitions"))
    if count > max_partitions:
        raise Rejected(ErrorCode.POLICY_VIOLATION, TOO_MANY)
    replication_factor = _or_default(topic.replication_factor, configs.value("default.replication.factor"))
    return place_partitions(
        image, topic_id, first_index=0, count=count, replication_factor=replication_factor, random_below=random_below
    )


def _or_default(requested: int, default: object) -> int:
    assert isinstance(default, int)
    return default if requested == DEFAULT else requested


def _replica_lists(topic: CreatableTopic) -> list[Sequence[int]]:
    """The manual assignment of replicas, in the order of the partitions. Raises Rejected."""
    for what, value in (("replication factor", topic.replication_factor), ("numPartitions", topic.num_partitions)):
        if value != DEFAULT:
            raise Rejected(
                ErrorCode.INVALID_REQUEST,
                f"A manual partition assignment was specified, but {what} was not set to -1.",
            )
    by_index: dict[int, Sequence[int]] = {}
    for assignment in topic.assignments:
        if assignment.partition_index in by_index:
            raise Rejected(
                ErrorCode.INVALID_REPLICA_ASSIGNMENT,
                f"Found multiple manual partition assignments for partition {assignment.partition_index}",
            )
        by_index[assignment.partition_index] = assignment.broker_ids
    if sorted(by_index) != list(range(len(by_index))):
        raise Rejected(
            ErrorCode.INVALID_REPLICA_ASSIGNMENT, "partitions should be a consecutive 0-based integer sequence"
        )
    return [by_index[index] for index in sorted(by_index)]


class _ResponseConfigs:
    """Builds the configs of new topics for the response.

    A cache is used, as a request's topics often have equal configs.
    """

    def __init__(self, image: Image, static: StaticConfigs) -> None:
        self._broker_configs = broker_configs(image, static)
        self._defaults: list[DescribedConfig] = []
        self._cache: dict[frozenset[tuple[str, str]], tuple[CreatableTopicConfigs, ...]] = {}  # by overrides

    def of_topic(self, records: Iterable[Record]) -> tuple[CreatableTopicConfigs, ...]:
        """Return all configs of a new topic.

        `records` contain its overrides, whose values are returned exactly as the client sent them.
        """
        overrides = frozenset(
            (record.name, record.value)
            for record in records
            if isinstance(record, ConfigRecord) and record.value is not None
        )
        if overrides not in self._cache:
            self._cache[overrides] = self._describe(dict(overrides))
        return self._cache[overrides]

    def _describe(self, overrides: dict[str, str]) -> tuple[CreatableTopicConfigs, ...]:
        self._defaults = self._defaults or describe_topic_defaults(self._broker_configs)
        configs = [*with_overrides(self._defaults, overrides), *describe_internal_configs(overrides)]
        return tuple(
            CreatableTopicConfigs(
                config.name,
                overrides.get(config.name, config.value),
                config.read_only,
                config.source,
                config.sensitive,
            )
            for config in sorted(configs, key=lambda config: config.name)
        )


def delete_topics(
    image: Image, request: DeleteTopicsRequest, *, enabled: bool = True, charge_quota: ChargeQuota = no_quota
) -> ControllerResult[DeleteTopicsResponse]:
    """Delete topics by name or id. Versions before 6 list the topics in `topic_names`.

    charge_quota: as for `create_topics`.
    Errors of single topics: INVALID_REQUEST, THROTTLING_QUOTA_EXCEEDED, TOPIC_DELETION_DISABLED, UNKNOWN_TOPIC_ID,
    UNKNOWN_TOPIC_OR_PARTITION.
    """
    topics = [*request.topics, *(DeleteTopicState(name) for name in request.topic_names)]
    key_counts = Counter(deletion_key(image, topic) for topic in topics)
    records: list[Record] = []
    results = []
    for topic in {(topic.name, topic.topic_id): topic for topic in topics}.values():
        topic_id = _existing_topic_id(image, topic)
        name = image.topic_names.get(topic_id) if topic_id else None
        try:
            if not enabled:
                raise Rejected(ErrorCode.TOPIC_DELETION_DISABLED)
            _check_deletion(topic, topic_id, key_counts[deletion_key(image, topic)])
            charge_quota(len(image.topics[name].partitions) if name else 0)
        except Rejected as error:
            results.append(DeletableTopicResult(topic.name, topic.topic_id, error.code, error.message))
            continue
        assert topic_id is not None
        records.append(RemoveTopicRecord(topic_id))
        results.append(DeletableTopicResult(name, topic_id))
    return ControllerResult(tuple(records), DeleteTopicsResponse(responses=results))


def deletion_key(image: Image, topic: DeleteTopicState | str) -> Hashable:
    """Return a key that is equal for two DeleteTopics entries that refer to the same topic, by name or by id."""
    topic = DeleteTopicState(topic) if isinstance(topic, str) else topic
    return _existing_topic_id(image, topic) or (topic.name, topic.topic_id)


def _existing_topic_id(image: Image, requested: DeleteTopicState) -> TopicId | None:
    """Return the id of the topic that a DeleteTopics entry refers to, or None if the topic does not exist."""
    if requested.name is not None:
        topic = image.topics.get(requested.name)
        return None if topic is None else topic.topic_id
    topic_id = TopicId(requested.topic_id)
    return topic_id if topic_id in image.topic_names else None


def _check_deletion(topic: DeleteTopicState, topic_id: TopicId | None, count: int) -> None:
    """Validate one topic of a DeleteTopics request, in which it occurs `count` times. Raises Rejected."""
    has_name, has_id = topic.name is not None, topic.topic_id != ZERO_UUID
    if has_name and has_id:
        raise Rejected(ErrorCode.INVALID_REQUEST, "You may not specify both topic name and topic id.")
    if not has_name and not has_id:
        raise Rejected(ErrorCode.INVALID_REQUEST, "Neither topic name nor id were specified.")
    if count > 1:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"Duplicate topic {'name' if has_name else 'id'}.")
    if topic_id is None and has_name:
        raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "This server does not host this topic-partition.")
    if topic_id is None:
        raise Rejected(ErrorCode.UNKNOWN_TOPIC_ID, "This server does not host this topic ID.")
