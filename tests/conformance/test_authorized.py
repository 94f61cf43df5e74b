"""ACL enforcement, including ACLs that change while a client is running. `--kafka` tests Apache Kafka."""

from collections.abc import Iterator
from contextlib import closing
from itertools import islice
from typing import Any

import confluent_kafka
import kafka
import pytest
from confluent_kafka import KafkaError
from kafka.errors import TopicAuthorizationFailedError

from tests.support.servers.nodes import Node
from tests.support.servers.secured import Secured
from tests.support.waiting import until
from tests.support.workloads.clients import WAIT_S, create_topic, librdkafka_admin, produce, rdkafka

TOPIC, GROUP = rdkafka.ResourceType.TOPIC, rdkafka.ResourceType.GROUP
READ, WRITE = rdkafka.AclOperation.READ, rdkafka.AclOperation.WRITE


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory) -> Secured:
    return Secured(tmp_path_factory.mktemp("stores"))


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node], secured: Secured) -> Iterator[Node]:
    """A secured node. Its plaintext listener is for the node itself and for test setup."""
    node = broker_kind(tmp_path_factory.mktemp("authorized"), {"offsets.topic.num.partitions": "1"})
    node.properties |= secured.properties(node) | {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS;User:admin",
    }
    with node as running:
        yield running


def binding(type_: Any, name: str, operation: Any, permission: Any = rdkafka.AclPermissionType.ALLOW) -> Any:
    literal = rdkafka.ResourcePatternType.LITERAL
    return rdkafka.AclBinding(type_, name, literal, "User:ann", "*", operation, permission)


def allow(node: Node, *bindings: Any) -> None:
    admin = librdkafka_admin(node.bootstrap)
    for future in admin.create_acls(list(bindings)).values():
        future.result(WAIT_S)


def forbid(node: Node, topic: str) -> None:
    admin = librdkafka_admin(node.bootstrap)
    every = rdkafka.AclBindingFilter(TOPIC, topic, rdkafka.ResourcePatternType.LITERAL, None, None,
                                     rdkafka.AclOperation.ANY, rdkafka.AclPermissionType.ANY)  # fmt: skip
    for future in admin.delete_acls([every]).values():
        assert len(future.result(WAIT_S)) > 0


def sent(producer: confluent_kafka.Producer, topic: str) -> int | None:
    """Produce one record, and return the error code, or None on success."""
    error_codes: list[int | None] = []
    producer.produce(topic, b"x", on_delivery=lambda error, _: error_codes.append(error and error.code()))
    producer.flush(WAIT_S)
    return error_codes[0]


def test_deleting_acls_revokes_access_of_running_clients(node: Node, secured: Secured) -> None:
    """This includes a producer and a consumer whose requests take fast paths."""
    topic, credentials = create_topic(node.bootstrap), secured.librdkafka("ann")
    allow(node, binding(TOPIC, topic, READ), binding(TOPIC, topic, WRITE), binding(GROUP, "g", READ))
    producer = confluent_kafka.Producer(credentials | {"linger.ms": 0})
    until(lambda: sent(producer, topic) is None, WAIT_S, "the ACL to hold")
    for _ in range(50):
        assert sent(producer, topic) is None
    consumer = confluent_kafka.Consumer(credentials | {"group.id": "g", "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    assert [message.value() for message in consumer.consume(50, WAIT_S)] == [b"x"] * 50
    forbid(node, topic)
    rejected = KafkaError.TOPIC_AUTHORIZATION_FAILED
    until(lambda: sent(producer, topic) == rejected, WAIT_S, "the producer to be refused")
    admin = confluent_kafka.Producer(secured.librdkafka("admin"))
    assert sent(admin, topic) is None

    def is_visible() -> bool:
        message = consumer.poll(0.2)
        error = None if message is None else message.error()
        return error is not None and error.code() == rejected

    until(is_visible, WAIT_S, "the consumer to be refused")
    consumer.close()


@pytest.mark.kafka_python
def test_deleting_an_acl_applies_to_an_incremental_fetch_session(node: Node, secured: Secured) -> None:
    """kafka-python lists its partitions in the first fetch, and after that sends only changes."""
    topic = create_topic(node.bootstrap, partitions=50)
    allow(node, binding(TOPIC, topic, READ))
    configs = secured.python("ann") | {"ssl_cafile": secured.trust, "auto_offset_reset": "earliest"}
    with closing(kafka.KafkaConsumer(group_id=None, fetch_max_wait_ms=50, **configs)) as consumer:
        consumer.assign([kafka.TopicPartition(topic, index) for index in range(50)])
        for value in (b"first", b"second"):
            assert not produce(node.bootstrap, topic, [value]).errors
            assert [record.value for record in islice(consumer, 1)] == [value]
        forbid(node, topic)

        def rejected() -> bool:
            try:
                consumer.poll(200)
            except TopicAuthorizationFailedError:
                return True
            return False

        until(rejected, WAIT_S, "the consumer to be refused")


def test_user_without_acls_sees_no_topics_and_cannot_produce(node: Node, secured: Secured) -> None:
    topic = create_topic(node.bootstrap)
    bob = rdkafka.AdminClient(secured.librdkafka("bob") | {"log_level": 0})
    assert bob.list_topics(timeout=WAIT_S).topics == {}
    assert sent(confluent_kafka.Producer(secured.librdkafka("bob")), topic) == KafkaError.TOPIC_AUTHORIZATION_FAILED
    assert (
        "Principal = User:bob is Denied operation = DESCRIBE from host = 127.0.0.1 on resource = "
        f"Topic:LITERAL:{topic} for request = Metadata with resourceRefCount = 1 based on rule DefaultDeny"
    ) in node.log


def test_denial_is_logged_with_the_matching_acl(node: Node, secured: Secured) -> None:
    topic = create_topic(node.bootstrap)
    allow(node, binding(TOPIC, topic, READ), binding(TOPIC, topic, WRITE, rdkafka.AclPermissionType.DENY))
    assert sent(confluent_kafka.Producer(secured.librdkafka("ann")), topic) == KafkaError.TOPIC_AUTHORIZATION_FAILED
    assert (
        f"Principal = User:ann is Denied operation = WRITE from host = 127.0.0.1 on resource = Topic:LITERAL:{topic} "
        "for request = Produce with resourceRefCount = 1 based on rule MatchingAcl(acl=StandardAcl[resourceType=TOPIC, "
        f"resourceName={topic}, patternType=LITERAL, principal=User:ann, host=*, operation=WRITE, permissionType=DENY])"
    ) in node.log
