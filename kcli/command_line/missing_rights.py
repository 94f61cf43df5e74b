"""The rights that were missing where a broker refused, derived from its responses and Kafka's table of rights.

The error code of a response tells the kind of resource; its name is in the response or in the request.
Source: "Operations and Resources on Protocols" in Apache Kafka's documentation; KafkaApis.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import fields, is_dataclass
from typing import Any, NamedTuple

from kcli.client.model import acls
from kcli_protocol.errors import ErrorCode

METADATA, FIND_COORDINATOR, INIT_PRODUCER_ID = 3, 10, 22
ERROR_FIELDS = ("error_code", "partition_error_code")
RESOURCE_KINDS = {
    ErrorCode.TOPIC_AUTHORIZATION_FAILED: "TOPIC",
    ErrorCode.GROUP_AUTHORIZATION_FAILED: "GROUP",
    ErrorCode.CLUSTER_AUTHORIZATION_FAILED: "CLUSTER",
    ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED: "TRANSACTIONAL_ID",
    ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED: "USER",
}
# The rights that requests need on each kind of resource: the API keys by operation.
API_KEYS: Mapping[str, Mapping[str, tuple[int, ...]]] = {
    "TOPIC": {
        "READ": (1, 8, 28, 47, 61, 78, 79, 91, 92),
        "WRITE": (0, 24),
        "CREATE": (19,),
        "DELETE": (20, 21),
        "ALTER": (37,),
        "DESCRIBE": (2, 3, 9, 23, 68, 69, 75, 76, 77, 88, 89, 90),
        "DESCRIBE_CONFIGS": (32,),
        "ALTER_CONFIGS": (33, 44),
    },
    "GROUP": {
        "READ": (8, 11, 12, 13, 14, 25, 28, 68, 76, 78, 79, 88, 91, 93),
        "DELETE": (42, 47, 92),
        "DESCRIBE": (9, 10, 15, 69, 77, 89, 90),
        "DESCRIBE_CONFIGS": (32,),
        "ALTER_CONFIGS": (33, 44),
    },
    "CLUSTER": {
        "ALTER": (27, 30, 31, 34, 43, 45, 51, 57, 64, 80, 81, 94),
        "DESCRIBE": (29, 35, 46, 50, 55, 10714),
        "DESCRIBE_CONFIGS": (32, 48, 74),
        "ALTER_CONFIGS": (33, 44, 49),
        # Before Kafka 3.0, Produce (0) needed this right, too.
        "IDEMPOTENT_WRITE": (0, INIT_PRODUCER_ID),
        "CLUSTER_ACTION": (10, 24, 83, 84, 85, 86, 87),
    },
    "TRANSACTIONAL_ID": {"WRITE": (0, 22, 24, 25, 26, 28), "DESCRIBE": (10, 65)},
    "USER": {"CREATE_TOKENS": (38,)},
}
OPERATIONS = {(kind, key): name for kind, rows in API_KEYS.items() for name, keys in rows.items() for key in keys}
NAME_FIELDS = {
    "TOPIC": ("topic_name", "topic", "name", "resource_name", "subscribed_topic_names"),
    "GROUP": ("group_id", "key", "resource_name"),
    "TRANSACTIONAL_ID": ("transactional_id", "v3_and_below_transactional_id", "key"),
    "USER": (),
}
# The operation for which a command looks up topics, groups and ids: with the right to describe them it would fail next.
PURPOSES = dict.fromkeys(("console-producer", "producer-perf-test", "verifiable-producer"), "WRITE") | dict.fromkeys(
    (
        "console-consumer",
        "console-share-consumer",
        "consumer-perf-test",
        "share-consumer-perf-test",
        "verifiable-consumer",
        "verifiable-share-consumer",
        "replica-verification",
    ),
    "READ",
)
# These commands read topics, and only describe groups.
TOPIC_PURPOSES = {"cluster": "READ"}


class MissingRight(NamedTuple):
    """A right in Kafka's names, in capitals. `name` is None if neither the request nor the response contains it."""

    operation: str
    kind: str
    name: str | None


class MissingRights:
    """Collects the rights that the requests of a command lacked, each once, in `missing`."""

    def __init__(self, command: str) -> None:
        self._purpose = PURPOSES.get(command, "DESCRIBE")
        self._topic_purpose = TOPIC_PURPOSES.get(command, self._purpose)
        # The names are keyed by topic id.
        self._topic_names: dict[object, str] = {}
        self._requested_topics: dict[str, None] = {}
        # The requested topics that may be described, and do not exist.
        self._missing_topics: set[str] = set()
        self.missing: dict[MissingRight, None] = {}

    def on_response(self, api_key: int, response: Any, read_request: Callable[[], Any]) -> None:
        """Note the refusals in a response. `read_request` decodes the request, which is seldom needed."""
        if api_key == METADATA:
            self._topic_names |= {topic.topic_id: topic.name for topic in response.topics if topic.name}
            self._requested_topics |= {topic.name: None for topic in read_request().topics or () if topic.name}
            self._missing_topics |= {
                topic.name for topic in response.topics if topic.error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            }
        for code, messages in _refusals(response, ()):
            for right in self._rights(api_key, RESOURCE_KINDS[code], (*messages, read_request())):
                self.missing[right] = None

    def _rights(self, api_key: int, kind: str, messages: tuple[Any, ...]) -> Iterator[MissingRight]:
        """The rights whose lack explains a refusal.

        `messages` has the part of the response with the error code, the parts around it, and the request.
        """
        if kind == "CLUSTER":
            if api_key == INIT_PRODUCER_ID and self._purpose == "WRITE" and self._requested_topics:
                # The right to write to a topic includes IDEMPOTENT_WRITE.
                yield from (MissingRight("WRITE", "TOPIC", name) for name in self._requested_topics)
            else:
                yield MissingRight(OPERATIONS.get((kind, api_key), "CLUSTER_ACTION"), kind, acls.CLUSTER)
            return
        purpose = self._topic_purpose if kind == "TOPIC" else self._purpose
        is_lookup = api_key in (METADATA, FIND_COORDINATOR) and purpose in acls.OPERATIONS[kind]
        operation = purpose if is_lookup else OPERATIONS.get((kind, api_key), "DESCRIBE")
        for name in self._resource_names(kind, messages):
            if api_key != METADATA or name not in self._missing_topics:
                yield MissingRight(operation, kind, name)
            # The topic may exist, and be hidden.
            if api_key == METADATA and messages[-1].allow_auto_topic_creation:
                yield MissingRight("CREATE", kind, name)

    def _resource_names(self, kind: str, messages: tuple[Any, ...]) -> list[str | None]:
        if kind == "USER":
            request = messages[-1]
            return [f"{request.owner_principal_type}:{request.owner_principal_name}"]
        for message in messages:
            for field in NAME_FIELDS[kind]:
                if names := getattr(message, field, None):
                    return [names] if isinstance(names, str) else list(names)
            if kind == "TOPIC" and getattr(message, "topic_id", None) in self._topic_names:
                return [self._topic_names[message.topic_id]]
        return [None]


def _refusals(message: Any, outer: tuple[Any, ...]) -> Iterator[tuple[ErrorCode, tuple[Any, ...]]]:
    """The authorization errors in a response, each with the parts of the response around it, the innermost first."""
    messages = (message, *outer)
    for field in fields(message):
        value = getattr(message, field.name)
        if field.name in ERROR_FIELDS:
            if value in RESOURCE_KINDS:
                yield ErrorCode(value), messages
        elif isinstance(value, list | tuple) and value and is_dataclass(value[0]):
            for part in value:
                yield from _refusals(part, messages)
