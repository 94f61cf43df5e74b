"""A recording shows the fields of requests, and no secrets."""

import json

import pytest

from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages import alter_client_quotas, produce
from kcli_protocol.messages import incremental_alter_configs as configs
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_protocol.schema import Struct
from kcli_server.interception.descriptions import HIDDEN, SHOWN_TEXTS, describe_fields
from kcli_server.interception.selector import CLIENT_APIS
from tests.support.apache_kafka.error_places import TOPIC_NAMES, two_element_request, versions

TOPIC_A, _ = TOPIC_NAMES


def leaves(struct, fields):
    """Yield (field, displayed value) for each string, number and bytes field of a request description."""
    for field in struct.fields:
        for value in fields[field.name] if field.array else [fields[field.name]]:
            yield from leaves(field.type, value) if isinstance(field.type, Struct) else [(field, value)]


def test_request_descriptions_hide_raw_bytes_and_possibly_secret_strings() -> None:
    hidden, sized, shown_texts = set(), set(), set()
    for name, key in CLIENT_APIS.items():
        for version in versions(key):
            struct = api.request_struct(key, version)
            fields = json.loads(json.dumps(describe_fields(struct, two_element_request(key, version), TOPIC_NAMES)))
            for field, value in leaves(struct, fields):
                if value == HIDDEN:
                    hidden.add(field.name)
                elif field.type in ("bytes", "records"):
                    assert value == {"bytes": 0}, (name, version)
                    sized.add(field.name)
                elif field.type == "string":
                    shown_texts.add(field.name)
    assert hidden == {"auth_bytes", "committed_metadata", "hmac", "salt", "salted_password", "value"}
    assert sized == {"assignment", "metadata", "metrics", "records"}
    assert shown_texts == SHOWN_TEXTS


@pytest.mark.parametrize(
    ("name", "shown"),
    [
        ("retention.ms", "7"),
        ("log.cleaner.threads", "7"),
        ("consumer.session.timeout.ms", "7"),
        ("ssl.keystore.password", HIDDEN),
        ("sasl.jaas.config", HIDDEN),
        ("listener.name.external.plain.sasl.jaas.config", HIDDEN),
        ("my.plugin.api.key", HIDDEN),
    ],
)
def test_config_value_is_shown_only_if_known_not_to_be_a_password(name, shown) -> None:
    resource = configs.AlterConfigsResource(4, "0", [configs.AlterableConfig(name, 0, "7")])
    fields = describe_fields(
        api.request_struct(ApiKey.INCREMENTAL_ALTER_CONFIGS, 1), configs.IncrementalAlterConfigsRequest([resource]), {}
    )
    assert fields["resources"][0]["configs"] == [{"name": name, "config_operation": 0, "value": shown}]


def produced(records, version=13):
    topic = produce.TopicProduceData("a", TOPIC_A, [produce.PartitionProduceData(2, records)])
    return describe_fields(
        api.request_struct(ApiKey.PRODUCE, version), produce.ProduceRequest(None, 1, 500, [topic]), TOPIC_NAMES
    )


def test_produce_description_has_record_count_size_codec_and_topic_name() -> None:
    batch = build([Record(offset, 0, b"key", b"secret") for offset in range(3)], codec=1)
    records = {
        "bytes": len(batch),
        "count": 3,
        "codec": "gzip",
        "producer_id": -1,
        "producer_epoch": -1,
        "base_sequence": -1,
    }
    topic = {"name": "a", "topic_id": "AAAAAAAAAAAAAAAAAAAAZA", "partition_data": [{"index": 2, "records": records}]}
    assert produced(batch) == {"transactional_id": None, "acks": 1, "timeout_ms": 500, "topic_data": [topic]}


@pytest.mark.parametrize("records", [b"secret", bytes(100), b"secret" * 20])
def test_records_that_are_not_a_valid_batch_are_described_by_size_only(records) -> None:
    assert produced(records, 9)["topic_data"][0]["partition_data"][0]["records"] == {"bytes": len(records)}


def test_nan_in_a_request_is_described_as_a_string() -> None:
    entry = alter_client_quotas.RequestEntryData([], [alter_client_quotas.OpData("rate", float("nan"))])
    fields = describe_fields(
        api.request_struct(ApiKey.ALTER_CLIENT_QUOTAS, 1), alter_client_quotas.AlterClientQuotasRequest([entry]), {}
    )
    assert fields["entries"][0]["ops"] == [{"key": "rate", "value": "nan", "remove": False}]
