"""librdkafka's mock cluster: any number of brokers in one thread, on free ports of 127.0.0.1, with logs in memory.

confluent-kafka cannot choose the partitions of a mock topic, so this calls the C functions of its librdkafka.
"""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from ctypes import CDLL, c_char_p, c_int16, c_size_t, c_void_p, create_string_buffer

from confluent_kafka import cimpl

from kcli_protocol.api_keys import ApiKey

PRODUCER = 0  # the kind of the client that owns the cluster
LOG_WARNINGS = b"4"
ERROR_BYTES = 512
REPLICAS = 1
# The mock advertises newer versions of the group APIs than librdkafka uses, but cannot parse JoinGroup v6.
NEWEST_VERSIONS = {ApiKey.JOIN_GROUP: 5, ApiKey.SYNC_GROUP: 3, ApiKey.HEARTBEAT: 3, ApiKey.LEAVE_GROUP: 1}


@contextmanager
def mock_cluster(brokers: int, topics: Sequence[str], partitions: int) -> Iterator[str]:
    """Run a cluster with these topics, and yield the address of one broker."""
    library = CDLL(cimpl.__file__)
    for constructor in (library.rd_kafka_conf_new, library.rd_kafka_new, library.rd_kafka_mock_cluster_new):
        constructor.restype = c_void_p
    library.rd_kafka_mock_cluster_bootstraps.restype = c_char_p
    error = create_string_buffer(ERROR_BYTES)
    config = c_void_p(library.rd_kafka_conf_new())
    library.rd_kafka_conf_set(config, b"log_level", LOG_WARNINGS, error, c_size_t(ERROR_BYTES))
    with ExitStack() as stack:
        client = c_void_p(library.rd_kafka_new(PRODUCER, config, error, c_size_t(ERROR_BYTES)))
        assert client, error.value
        stack.callback(library.rd_kafka_destroy, client)
        cluster = c_void_p(library.rd_kafka_mock_cluster_new(client, brokers))
        assert cluster, "the mock cluster did not start"
        stack.callback(library.rd_kafka_mock_cluster_destroy, cluster)
        for api, version in NEWEST_VERSIONS.items():
            library.rd_kafka_mock_set_apiversion(cluster, c_int16(api), c_int16(0), c_int16(version))
        for topic in topics:
            code = library.rd_kafka_mock_topic_create(cluster, topic.encode(), partitions, REPLICAS)
            assert not code, f"creating a mock topic returned {code}"
        yield library.rd_kafka_mock_cluster_bootstraps(cluster).decode().partition(",")[0]
