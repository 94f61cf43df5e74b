"""Every API, version and direction, compared with two independent implementations: kio and kafka-python."""

import importlib
import pkgutil
from functools import cache
from itertools import product
from typing import Any

import kafka.protocol
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from kafka.protocol.api_message import ApiMessage
from kio.static.constants import EntityType

from kcli_protocol import api, codec
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.decoder_generator import decoder_source
from kcli_protocol.encoder_generator import encoder_source
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.by_hand import BY_HAND
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.describe_configs import (
    DescribeConfigsResourceResult,
    DescribeConfigsResponse,
    DescribeConfigsResult,
    DescribeConfigsSynonym,
)
from kcli_protocol.messages.fetch import FetchableTopicResponse, FetchResponse, PartitionData
from kcli_protocol.messages.index import APIS
from kcli_protocol.messages.join_group import JoinGroupResponse
from kcli_protocol.messages.metadata import MetadataResponse, MetadataResponsePartition, MetadataResponseTopic
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from tests.support.apache_kafka.kafka import Unavailable
from tests.support.apache_kafka.sample_messages import KAFKA_BYTES, message_versions, newer_than_kio, sample_message
from tests.support.sample_data.kio_schema import DIRECTIONS, Direction, message_class, versions
from tests.support.sample_data.wire_messages import as_version, kio_bytes, kio_read, newest, random_messages, to_kio
from tools import generate_messages

EVERY = [(key, direction) for key in sorted(APIS) if versions(APIS[key][0]) for direction in DIRECTIONS]


def name_of(case: Any) -> str:
    return APIS[case][0] if isinstance(case, int) else str(case.name)


def encode(key: int, version: int, direction: Direction, message: Any) -> bytearray:
    return (api.encode_request if direction is EntityType.request else api.encode_response)(key, version, message)


def decode(key: int, version: int, direction: Direction, data: Any) -> Any:
    return (api.decode_request if direction is EntityType.request else api.decode_response)(key, version, data)


@cache
def kafka_python() -> dict[tuple[int, str], Any]:
    """Return kafka-python's message classes by API key and direction."""
    message_classes = {}
    for package in pkgutil.walk_packages(kafka.protocol.__path__, "kafka.protocol."):
        if ".old" in package.name or package.name.endswith("generate_stubs"):
            continue
        classes: list[Any] = [v for v in vars(importlib.import_module(package.name)).values() if isinstance(v, type)]
        for value in classes:
            if issubclass(value, ApiMessage) and value is not ApiMessage and value._json:
                message_classes[value.API_KEY, value.type] = value
    return message_classes


@pytest.mark.parametrize(("key", "direction"), EVERY, ids=name_of)
@pytest.mark.slow
def test_messages_equal_those_of_kio_and_survive_a_round_trip(key: int, direction: Direction) -> None:
    for version in versions(APIS[key][0]):
        entity = message_class(APIS[key][0], version, direction)
        for message in random_messages(key, direction, entity):
            ours = encode(key, version, direction, message)
            assert ours.hex() == kio_bytes(message, entity).hex(), version
            assert decode(key, version, direction, ours) == message, version
            assert kio_read(bytes(ours), entity) == to_kio(message, entity), version


def test_the_messages_of_the_last_release_equal_those_of_kafka() -> None:
    """After a Kafka release, update the bytes with `python -m tests.support.apache_kafka.sample_messages`."""
    encoded_by_kafka = dict(line.rsplit(" ", 1) for line in KAFKA_BYTES.read_text().splitlines())
    assert encoded_by_kafka
    assert encoded_by_kafka.keys() >= {f"{name} {version}" for name, version, _ in newer_than_kio()}
    structs = {f"{name} {version}": struct for name, version, struct in message_versions()}
    for name, expected in encoded_by_kafka.items():
        struct = structs[name]
        message, out = sample_message(struct), bytearray()
        codec.encoder(struct)(message, out)
        assert out.hex() == expected, name
        assert codec.decoder(struct)(out, 0) == (message, len(out)), name


@pytest.mark.parametrize(("key", "direction"), EVERY, ids=name_of)
@pytest.mark.slow
def test_encoding_in_an_older_version_keeps_the_fields_of_that_version(key: int, direction: Direction) -> None:
    for message, version in product(random_messages(key, direction, newest(key, direction)), versions(APIS[key][0])):
        there = encode(key, version, direction, message)
        entity = message_class(APIS[key][0], version, direction)
        assert decode(key, version, direction, there) == as_version(message, key, direction, entity), version


@pytest.mark.parametrize(("key", "direction"), EVERY, ids=name_of)
@pytest.mark.slow
def test_kafka_python_reads_and_writes_the_same_bytes(key: int, direction: Direction) -> None:
    theirs = kafka_python().get((key, direction.name))
    if theirs is None:
        return
    for version in versions(APIS[key][0]):
        if version > theirs.max_version:
            break
        for message in random_messages(key, direction, message_class(APIS[key][0], version, direction)):
            if key == ApiKey.API_VERSIONS and direction is EntityType.response:
                message.error_code = 0  # kafka-python decodes any error response as version 0
            ours = bytes(encode(key, version, direction, message))
            read = theirs.decode(ours, version=version)
            read._header = None  # some of its encoders read this attribute, but its decoder does not set it
            assert read.encode().hex() == ours.hex(), version


@pytest.mark.long
def test_generated_messages_are_current() -> None:
    """After a new release of Apache Kafka, regenerate the messages with `python -m tools.generate_messages`."""
    try:
        written = generate_messages.files()
    except Unavailable as error:
        pytest.skip(str(error))
    by_hand = {generate_messages.TARGET / f"{name}.py" for name in ("by_hand", *(api[0] for api in BY_HAND.values()))}
    assert set(generate_messages.TARGET.glob("[a-z]*.py")) - written.keys() == by_hand
    for path, text in written.items():
        assert path.read_text() == text, path.name


def test_metadata_request_encoder_and_response_decoder_are_precompiled() -> None:
    """`make` regenerates the precompiled codecs when their sources have changed."""
    encoder = "\n".join(encoder_source(api.request_struct(ApiKey.METADATA, 13)).lines)
    decoder = "\n".join(decoder_source(api.response_struct(ApiKey.METADATA, 13)).lines)
    assert codec.precompiled_name("encode", encoder) in codec.PRECOMPILED
    assert codec.precompiled_name("decode", decoder) in codec.PRECOMPILED


LISTS = st.sampled_from([(), (1,), (1, 2, 3), (3, 2, 1), tuple(range(200))])
PARTITIONS = st.builds(
    MetadataResponsePartition, partition_index=st.integers(0, 3), replica_nodes=LISTS, isr_nodes=LISTS
)
CONFIGS = st.builds(
    DescribeConfigsResourceResult,
    name=st.sampled_from(["a", "ab", "retention.ms"]),
    value=st.sampled_from([None, "", "1", "10"]),
    synonyms=st.sampled_from([(), (DescribeConfigsSynonym("a", "1"),)]),
)


@given(st.lists(st.lists(PARTITIONS, max_size=5), max_size=4), st.lists(st.lists(CONFIGS, max_size=4), max_size=5))
@settings(deadline=None)
def test_repeated_array_elements_are_decoded_correctly(
    partitions: list[list[MetadataResponsePartition]], configs: list[list[DescribeConfigsResourceResult]]
) -> None:
    """Decoders recognize repeated array elements by their bytes, and two different elements may share a prefix."""
    metadata = MetadataResponse(
        topics=tuple(MetadataResponseTopic(partitions=tuple(entries)) for entries in partitions)
    )
    assert api.decode_response(ApiKey.METADATA, 13, api.encode_response(ApiKey.METADATA, 13, metadata)) == metadata
    described = DescribeConfigsResponse(
        results=tuple(DescribeConfigsResult(configs=tuple(entries)) for entries in configs)
    )
    assert (
        api.decode_response(ApiKey.DESCRIBE_CONFIGS, 4, api.encode_response(ApiKey.DESCRIBE_CONFIGS, 4, described))
        == described
    )


def test_all_fields_of_a_message_have_defaults() -> None:
    topic = CreatableTopic(name="orders", num_partitions=3, replication_factor=1)
    request = CreateTopicsRequest(topics=[topic], timeout_ms=100)
    assert (
        api.encode_request(ApiKey.CREATE_TOPICS, 7, request).hex() == "02076f7264657273000000030001010100000000640000"
    )


def test_null_string_is_encoded_as_empty_in_non_nullable_versions() -> None:
    response = JoinGroupResponse(protocol_name=None)
    assert (
        api.decode_response(ApiKey.JOIN_GROUP, 6, api.encode_response(ApiKey.JOIN_GROUP, 6, response)).protocol_name
        == ""
    )
    assert (
        api.decode_response(ApiKey.JOIN_GROUP, 7, api.encode_response(ApiKey.JOIN_GROUP, 7, response)).protocol_name
        is None
    )


def test_decoding_a_produce_request_does_not_copy_its_record_data() -> None:
    partition = PartitionProduceData(index=0, records=b"x" * 100)
    request = ProduceRequest(acks=1, topic_data=[TopicProduceData(name="orders", partition_data=[partition])])
    buffer = api.encode_request(ApiKey.PRODUCE, 9, request)
    records = api.decode_request(ApiKey.PRODUCE, 9, buffer).topic_data[0].partition_data[0].records
    buffer[buffer.index(b"xxx")] = ord("y")
    assert isinstance(records, memoryview)
    assert bytes(records) == b"y" + b"x" * 99


@pytest.mark.parametrize("version", versions("fetch"))
def test_record_data_is_sent_without_a_copy(version: int) -> None:
    big, small = memoryview(bytes(5000)), b"small"
    parts: list[list[Any] | Any] = [big, [small, small], [big, big], None]
    partitions = [PartitionData(partition_index=n, records=part) for n, part in enumerate(parts)]
    response = FetchResponse(responses=[FetchableTopicResponse(topic="orders", partitions=partitions)])
    pieces = api.encode_response_pieces(ApiKey.FETCH, version, response)
    assert sum(piece is big for piece in pieces) == 3
    assert b"".join(pieces) == api.encode_response(ApiKey.FETCH, version, response)
    assert small + small in b"".join(pieces)


@pytest.mark.parametrize(("key", "version"), [(4, 0), (-1, 0), (999, 0), (0, 2), (0, 14), (18, -1)])
def test_unknown_apis_and_versions_are_unsupported(key: int, version: int) -> None:
    with pytest.raises(Rejected) as caught:
        api.decode_request(key, version, b"")
    assert caught.value.code == ErrorCode.UNSUPPORTED_VERSION


def test_served_versions_exclude_unstable_ones() -> None:
    assert api.served_versions(ApiKey.INIT_PRODUCER_ID) == (0, 5)
    assert api.served_versions(ApiKey.FETCH) == (4, 18)


@pytest.mark.parametrize("key", sorted(APIS), ids=name_of)
def test_header_versions_equal_those_of_kio(key: int) -> None:
    for version in versions(APIS[key][0]):
        theirs = tuple(
            int(message_class(APIS[key][0], version, direction).__header_schema__.__version__)
            for direction in DIRECTIONS
        )
        assert api.header_versions(key, version) == theirs


def test_header_versions_are_known_for_future_versions_of_api_versions() -> None:
    assert api.header_versions(ApiKey.API_VERSIONS, 99) == (2, 0)
