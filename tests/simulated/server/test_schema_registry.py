"""The schema registries of several brokers, which share the topic `_schemas`."""

import asyncio
import json

import h11
import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages import create_topics, delete_records, delete_topics, produce
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_protocol.records import batch, build
from kcli_server.model.configs.definition import ResourceType
from kcli_server.schema_registry.schemas_topic import SchemasTopic
from tests.sim.registry import Registries

DELETION = delete_topics.DeleteTopicsRequest([delete_topics.DeleteTopicState("_schemas")], timeout_ms=5000)


def fixed(size: int) -> object:
    return {"type": "fixed", "name": "F", "size": size}


async def started(seed: int = 0, count: int = 3, **properties: str) -> Registries:
    registries = Registries(seed, count, {name.replace("_", "."): value for name, value in properties.items()})
    await registries.nodes.up()
    return registries


async def test_concurrent_schema_registrations_get_unique_ids_and_versions() -> None:
    registries = await started()
    await registries.call("PUT", "/config", {"compatibility": "NONE"})
    responses = await asyncio.gather(*(registries.register("s", fixed(n), node=n % 3) for n in range(12)))
    assert sorted((response["id"], response["version"]) for response in responses) == [(n, n) for n in range(1, 13)]
    same = await asyncio.gather(*(registries.register("same", "int", node) for node in range(3)))
    assert [(response["id"], response["version"]) for response in same] == [(13, 1)] * 3


async def test_only_one_of_concurrent_incompatible_schemas_is_registered() -> None:
    registries = await started()
    await asyncio.gather(*(registries.call("GET", "/subjects", node=node) for node in range(3)))
    responses = await asyncio.gather(*(registries.register("s", fixed(node), node) for node in range(3)))
    assert sorted(response.get("error_code", 200) for response in responses) == [200, 40901, 40901]


async def test_schema_change_acknowledged_by_one_node_is_visible_on_all_nodes() -> None:
    registries = await started()
    for node in range(3):
        schema_id = (await registries.register("s", "int", node))["id"]
        assert (await registries.call("GET", f"/schemas/ids/{schema_id}", node=(node + 1) % 3))["schema"] == '"int"'
        await registries.call("DELETE", "/subjects/s", node=(node + 1) % 3)
        assert await registries.call("GET", "/subjects", node=(node + 2) % 3) == []


@pytest.mark.parametrize("seed", range(2))
async def test_acknowledged_schemas_keep_their_ids_when_the_schemas_topic_leader_is_killed(seed: int) -> None:
    registries, confirmed = await started(seed, min_insync_replicas="2"), {}
    nodes = registries.nodes

    async def register_some(node: int) -> None:
        for size in range(node * 100, node * 100 + 15):
            try:
                response = await registries.register(f"s{size}", fixed(size), node)
            except OSError, h11.RemoteProtocolError:
                await nodes.ready(node)
            else:
                confirmed[size] = response["id"]
            await asyncio.sleep(nodes.rng.uniform(0, 0.02))

    await registries.call("PUT", "/config", {"compatibility": "FULL"})  # creates the topic
    clients = asyncio.gather(*map(register_some, range(3)))
    for _ in range(2):
        await asyncio.sleep(nodes.rng.uniform(0, 0.15))
        leader = await registries.leader()
        nodes.crash(leader)
        nodes.launch(leader)
        await nodes.ready(leader)
    await clients
    assert len({*confirmed.values()}) == len(confirmed) > 35
    for node in range(3):
        schemas = {
            entry["id"]: json.loads(entry["schema"]) for entry in await registries.call("GET", "/schemas", node=node)
        }
        assert {size: schemas[schema_id] for size, schema_id in confirmed.items()} == {n: fixed(n) for n in confirmed}


async def test_registry_serves_only_cached_schema_ids_while_the_schemas_topic_has_no_leader() -> None:
    registries = await started(offsets_topic_replication_factor="1")
    await registries.register("s", "int")
    leader = await registries.leader()
    other = (leader + 1) % 3
    await registries.call("GET", "/subjects", node=other)
    registries.nodes.crash(leader)
    assert (await registries.call("GET", "/schemas/ids/1", node=other))["schema"] == '"int"'
    assert await registries.call("GET", "/schemas/ids/2", node=other) == {
        "error_code": 50002,
        "message": "The topic _schemas is not available: LEADER_NOT_AVAILABLE: It has no leader",
    }


async def send(registries: Registries, api_key: int, request: object, node: int = 0):
    client = registries.nodes.client(node)
    client.use_newest(api_key)
    response = await client.call(api_key, request)
    client.disconnect()
    return response


async def create_topic(registries: Registries, partitions: int, replicas: int = 1, **config_values: str) -> None:
    configs = [
        create_topics.CreatableTopicConfig(name.replace("_", "."), value) for name, value in config_values.items()
    ]
    topic = create_topics.CreatableTopic("_schemas", partitions, replicas, configs=configs)
    await send(registries, ApiKey.CREATE_TOPICS, create_topics.CreateTopicsRequest([topic], timeout_ms=5000))


async def test_registry_rejects_a_non_compacted_or_multi_partition_schemas_topic() -> None:
    registries = await started(count=1)
    await create_topic(registries, 1)
    assert "its cleanup.policy is not compact" in (await registries.register("s", "int"))["message"]
    await send(registries, ApiKey.DELETE_TOPICS, DELETION)
    await create_topic(registries, 2, cleanup_policy="compact")
    assert "Deleting it loses all schemas, so save them first" in (await registries.register("s", "int"))["message"]


async def test_schema_ids_are_not_reused_after_the_schemas_topic_is_deleted(caplog: pytest.LogCaptureFixture) -> None:
    """This holds even on a node that has had no request, and has been restarted since."""
    registries = await started()
    assert (await registries.register("s", "int"))["id"] == 1
    await asyncio.sleep(1)
    await send(registries, ApiKey.DELETE_TOPICS, DELETION)
    await registries.nodes.stop(1)
    registries.nodes.launch(1)
    await registries.nodes.ready(1)
    assert await registries.call("GET", "/subjects", node=1) == []
    assert (await registries.register("s", "long", node=1))["id"] == 2
    assert await registries.call("GET", "/schemas/ids/1", node=1) == {
        "error_code": 40403,
        "message": "Schema 1 not found: the topic _schemas was deleted after this id was assigned",
    }
    assert "_schemas was deleted with all schemas" in caplog.text


@pytest.mark.parametrize("seed", range(2))
async def test_schema_ids_stay_unique_while_other_clients_write_to_schemas_topic(seed: int) -> None:
    registries = await started(seed)
    await registries.call("PUT", "/config", {"compatibility": "FULL"})  # creates the topic
    await asyncio.gather(*(registries.call("GET", "/subjects", node=node) for node in range(3)))
    leader = await registries.leader()
    topic_id = registries.nodes[leader].broker.image.topics["_schemas"].topic_id
    tombstone = batch.Record(0, 0, b'{"keytype":"NOOP","magic":0}', None)
    topic_data = [
        produce.TopicProduceData("_schemas", topic_id, [produce.PartitionProduceData(0, build.build([tombstone]))])
    ]
    registrations = asyncio.gather(*(registries.register(f"s{n}", fixed(n), node=n % 3) for n in range(30)))
    while not registrations.done():
        await send(
            registries, ApiKey.PRODUCE, produce.ProduceRequest(acks=1, timeout_ms=5000, topic_data=topic_data), leader
        )
    assert sorted(response["id"] for response in await registrations) == [*range(1, 31)]


async def test_a_node_that_has_missed_compacted_tombstones_reads_the_topic_again(caplog) -> None:
    caplog.set_level("INFO")
    registries = await started(count=1, log_cleaner_backoff_ms="100")
    configs = {"segment_ms": "100", "delete_retention_ms": "100", "min_cleanable_dirty_ratio": "0"}
    await create_topic(registries, 1, cleanup_policy="compact", **configs)
    await registries.register("s", "int")
    await registries.call("PUT", "/config/s", {"compatibility": "NONE"})
    paused_reader = SchemasTopic(registries.nodes[0].broker)
    await paused_reader.catch_up()
    for path in ("/subjects/s", "/subjects/s?permanent=true"):
        await registries.call("DELETE", path)
    for _ in range(5):
        await asyncio.sleep(2)
        await registries.call("PUT", "/config", {"compatibility": "FULL"})
    await paused_reader.catch_up()
    paused_reader.close()
    assert (paused_reader.state.subjects(), [*paused_reader.state.configs]) == ([], [""])
    assert "_schemas was compacted before this node had read it" in caplog.text


async def test_registry_rejects_requests_that_are_too_large_or_not_json() -> None:
    registries = await started(count=1, message_max_bytes="1000")
    assert (await registries.register("s", {"type": "int", "note": "n" * 1000}))["error_code"] == 42209
    too_large = {"schema": json.dumps({"type": "int", "note": "n" * 1000})}
    assert (await registries.call("POST", "/compatibility/subjects/s/versions", too_large))["error_code"] == 42209
    assert (await registries.send("POST", "/subjects/s/versions", bytes(5 << 20)))[0] == 413
    body = b'{"schema": "\\"int\\""}'
    assert (await registries.send("POST", "/subjects/s/versions", body, Content_Type="text/plain"))[0] == 415
    assert (await registries.send("POST", "/subjects/s/versions", body))[0] == 200


async def test_registry_read_does_not_create_the_schemas_topic() -> None:
    registries = await started()
    assert await registries.call("GET", "/subjects") == []
    assert (await registries.call("POST", "/subjects/s", {"schema": '"int"'}))["error_code"] == 40401
    await asyncio.sleep(1)
    assert "_schemas" not in registries.nodes[0].broker.image.topics


async def set_cleanup_policy(registries: Registries, policy: str) -> None:
    resource = AlterConfigsResource(ResourceType.TOPIC, "_schemas", [AlterableConfig("cleanup.policy", 0, policy)])
    await send(registries, ApiKey.INCREMENTAL_ALTER_CONFIGS, IncrementalAlterConfigsRequest([resource]))


async def test_the_registry_warns_and_serves_the_rest_if_records_of_its_topic_were_deleted(caplog) -> None:
    registries = await started(count=1)
    await registries.register("lost", "int")
    end = registries.nodes[0].broker.partition("_schemas", 0).hw
    await registries.register("remaining", "long")
    await set_cleanup_policy(registries, "compact,delete")
    topic = delete_records.DeleteRecordsTopic("_schemas", [delete_records.DeleteRecordsPartition(0, end)])
    await send(registries, ApiKey.DELETE_RECORDS, delete_records.DeleteRecordsRequest([topic], 5000))
    await set_cleanup_policy(registries, "compact")
    await registries.nodes.stop(0)
    await registries.nodes.up()
    assert await registries.call("GET", "/subjects") == ["remaining"]
    assert f"The records of _schemas before offset {end} were deleted: schemas may be lost" in caplog.text
    assert (await registries.register("new", "string"))["id"] == 3


async def test_a_stored_schema_has_the_default_rules_then_its_own_and_then_the_overrides() -> None:
    def rules(source: str, *names: str) -> dict:
        return {"domainRules": [{"name": name, "type": "CEL", "mode": "WRITE", "expr": source} for name in names]}

    registries = await started(count=1)
    config = {"defaultRuleSet": rules("default", "a", "b", "c"), "overrideRuleSet": rules("override", "c", "e")}
    await registries.call("PUT", "/config/s", config)
    await registries.call("POST", "/subjects/s/versions", {"schema": '"int"', "ruleSet": rules("own", "b", "d", "e")})
    stored = (await registries.call("GET", "/subjects/s/versions/1"))["ruleSet"]["domainRules"]
    assert [(rule["name"], rule["expr"]) for rule in stored] == [
        ("a", "default"),
        ("b", "own"),
        ("d", "own"),
        ("c", "override"),
        ("e", "override"),
    ]
