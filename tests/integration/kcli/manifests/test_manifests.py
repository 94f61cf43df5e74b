"""A manifest with all sections on a real broker with an active client; `pytest --kafka` runs it on Apache Kafka."""

import json

from tests.support.servers.nodes import OPEN_WITH_ACLS
from tests.support.waiting import until
from tests.support.workloads.clients import librdkafka_consumer, produce

MANIFEST = """\
manages: {topics: ["*"], users: ["*"], groups: ["*"], quotas: ["*"]}
topics:
  orders: {partitions: 2, retention.ms: forever, cleanup.policy: [delete], min.cleanable.dirty.ratio: 0.0001}
acls:
  billing: [read ord*, group *, deny all "a b"* from 10.0.0.7]
  "Group:ops": [describe+alter cluster, describe-tokens user User:ann]
  shop: [write orders]
users:
  billing: {scram-sha-512: "${PASSWORD}", scram-sha-256: {password: "${PASSWORD}", iterations: 8192}}
quotas:
  "CN=a b,O=c": {consumer: 20MB/s, requests: 12.5%}
  user=<default> client-id=web: {producer: 1MiB/s}
  ip=10.0.0.7: {connections: 5}
groups:
  billing: {consumer.session.timeout.ms: 50s}
brokers:
  default: {log.cleaner.backoff.ms: 20s}
  0: {num.io.threads: 9}
"""


def test_a_manifest_is_applied_exported_pruned_and_undone(calls, broker_kind, tmp_path):
    def manifest(*words, code=0):
        arguments = ["manifest", *words, "--bootstrap-server", broker.bootstrap]
        result = calls.kcli(arguments, b"", tmp_path, environment={"PASSWORD": "sesame"})
        assert result.returncode == code, result
        return result.stdout.decode()

    with broker_kind(tmp_path / "broker", OPEN_WITH_ACLS) as broker:
        empty = manifest("export", "--with-brokers")
        (tmp_path / "kafka.yaml").write_text(MANIFEST)
        entry = json.loads(manifest("apply", "kafka.yaml", "--yes", "--output", "json"))["journal"]
        manifest("diff", "kafka.yaml")
        (tmp_path / "export.yaml").write_text(manifest("export", "--with-brokers"))
        assert manifest("apply", "export.yaml", "--prune").endswith("Nothing to change.\n")

        produce(broker.bootstrap, "orders", [b"a", b"b"], timestamp=1000)
        produce(broker.bootstrap, "orders", [b"c"])
        (tmp_path / "less.yaml").write_text(
            "topics: {orders: {retention.ms: null}}\nacls: {billing: [group *], shop: []}"
        )
        with librdkafka_consumer(broker.bootstrap, {"group.id": "bills", "client.id": "app"}) as consumer:
            consumer.subscribe(["orders"])
            until(lambda: consumer.poll(0.1), 60, "a record")
            plan = json.loads(manifest("apply", "kafka.yaml", "less.yaml", "--prune", "--dry-run", "--output", "json"))
        assert plan["changes"][0]["notes"] == ["brokers delete records that are older than 7d: up to 2 now"]
        assert plan["warnings"] == [
            "a producer of the last 10 minutes, if authenticated as shop, can no longer write topic orders.",
            "group bills (app at 127.0.0.1), if authenticated as billing, can no longer read topic orders.",
        ]

        manifest("undo", entry, "--prune", "--yes")
        assert manifest("export", "--with-brokers") == empty
        manifest("diff", "kafka.yaml", code=2)
