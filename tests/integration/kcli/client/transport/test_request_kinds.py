"""Which requests change the cluster, and so need the approval of the guard."""

import re

import pytest

from kcli import guard
from kcli.client import admin as admin_client
from kcli.client.connection import Connection
from kcli.client.pipeline.api_versions import VERSIONS, api_name
from kcli.client.pipeline.network import Network
from kcli.client.transport.request_kinds import READING, only_reads
from kcli.guard import ChangeNotAllowed
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.alter_client_quotas import AlterClientQuotasRequest
from kcli_protocol.messages.by_hand import ALL
from kcli_protocol.messages.create_topics import CreateTopicsRequest
from kcli_protocol.messages.metadata import MetadataRequest

NAMES = {name for _, name, *_ in ALL.values()}


class ReadOnly:
    def approve_change(self, connection, registry):
        raise ChangeNotAllowed("read-only")


@pytest.fixture
def connection(broker, monkeypatch):
    monkeypatch.setattr(guard, "current", ReadOnly())
    return Connection((("127.0.0.1", broker.port),), {})


def test_read_only_api_list_contains_exactly_the_query_apis():
    others = {"ApiVersions", "Metadata", "Fetch", "OffsetFetch", "OffsetForLeaderEpoch", "FindCoordinator"}
    others |= {"GetReplicaLogInfo", "ReadTelemetry"}
    assert {name for name in NAMES if re.search("^List|Describe|^Sasl", name)} | others == READING
    assert not only_reads("AnApiOfTheFuture")


def test_validate_only_and_auto_creation_decide_if_a_request_is_read_only():
    assert only_reads("CreateTopics", CreateTopicsRequest([], 0, validate_only=True))
    assert not only_reads("CreateTopics", CreateTopicsRequest([], 0, validate_only=False))
    assert only_reads("AlterClientQuotas", AlterClientQuotasRequest(entries=[], validate_only=True))
    assert only_reads("Metadata", MetadataRequest([], allow_auto_topic_creation=False))
    assert not only_reads("Metadata", MetadataRequest([], allow_auto_topic_creation=True))


def test_read_only_guard_blocks_mutating_requests_of_the_admin_client(connection):
    with admin_client.connect(connection) as admin:
        for name in sorted(NAMES - READING):
            request = type(f"{name}Request", (), {"allow_replication_factor_change": True})()
            for send in (admin.request_from, admin.change_at):
                with pytest.raises(ChangeNotAllowed):
                    send(0, request)


def test_read_only_guard_blocks_mutating_requests_of_pipelined_clients(connection):
    with Network(connection) as network:
        network.start()
        to_broker = network.any_connection()
        for api, (version, _) in VERSIONS.items():
            if api_name(api) not in READING:
                with pytest.raises(ChangeNotAllowed):
                    to_broker.request_encoded(api, version, [[b""]], 0, None)
        with pytest.raises(ChangeNotAllowed):
            to_broker.request(ApiKey.METADATA, MetadataRequest([], allow_auto_topic_creation=True), 0, print)
        assert not to_broker.has_unsent_data
