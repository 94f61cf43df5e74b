"""The files of other tools as manifests; whatever is not converted is listed."""

import pytest

JIKKOU = """\
kind: KafkaTopicList
apiVersion: kafka.jikkou.io/v1
items:
  - metadata: {name: orders, labels: {team: shop}}
    spec: {partitions: 3, replicas: -1, configs: {retention.ms: 86400000}, configMapRefs: [state]}
  - metadata: {name: old, annotations: {jikkou.io/delete: true}}
---
{kind: ConfigMap, metadata: {name: state}, data: {cleanup.policy: compact}}
---
kind: KafkaPrincipalRole
metadata: {name: reader}
spec:
  acls:
    - {operations: [READ, DESCRIBE], resource: {type: topic, pattern: orders, patternType: PREFIXED}}
    - {operations: [READ], resource: {type: topic, pattern: "^a.*", patternType: MATCH}}
---
{kind: KafkaPrincipalAuthorization, metadata: {name: "User:ann"}, spec: {roles: [reader]}}
---
{kind: KafkaUser, metadata: {name: ann}, spec: {authentications: [{type: scram-sha-256, password: sesame}]}}
---
{kind: KafkaClientQuota, spec: {type: USER_ALL_CLIENTS, entity: {user: ann}, configs: {producerByteRate: 1048576}}}
"""
FROM_JIKKOU = """\
# Not converted: in.yaml, line 6: items[1]: KafkaTopic old is marked for deletion; a manifest leaves it out, and \
--prune deletes it
# Not converted: in.yaml, line 15: spec.acls[1]: ACLs for '^a.*' with pattern type MATCH: Kafka supports only \
literal and prefixed patterns
# Not converted: in.yaml, line 19: spec.authentications[0].password: the manifest takes it from a variable instead
topics:
  orders: {partitions: 3, cleanup.policy: compact, retention.ms: 1d}
acls:
  ann: [read+describe orders*]
users:
  ann: {scram-sha-256: "${ANN_PASSWORD}"}
quotas:
  "user=ann client-id=<default>": {producer: 1MiB/s}
"""
JULIE = """\
context: shop
stage: prod
projects:
  - name: web
    consumers: [{principal: "User:ann", group: "web-*"}]
    streams: [{principal: "User:app", applicationId: sums, topics: {read: [a]}}]
    topics:
      - name: clicks
        dataType: json
        plan: short
        config: {num.partitions: "2"}
        producers: [{principal: "User:bob", transactionId: t}]
        schemas: {value.schema.file: click.json}
---
plans: {short: {alias: short, config: {retention.ms: "60000", num.partitions: "9"}}}
"""
FROM_JULIE = """\
# Not converted: in.yaml, line 13: projects[0].topics[0].schemas: manifests do not support it
topics:
  shop.prod.web.clicks.json: {partitions: 2, retention.ms: 1m}
acls:
  ann: [read+describe shop.prod.web.clicks.json, group web-*]
  app: [read a, all sums*, group sums*]
  bob: [write+describe shop.prod.web.clicks.json, idempotent-write cluster, write+describe transactional-id t]
"""
GITOPS = """\
settings:
  files: {topics: topics.yaml}
  topics: {defaults: {replication: 2}, blacklist: {prefixed: [_]}}
services:
  billing: {type: application, principal: "User:billing", consumes: [orders], produces: [bills]}
  cloud: {type: application, produces: [orders]}
users:
  ann: {principal: "User:ann", roles: [writer]}
customUserAcls:
  ann:
    no-bills: {name: bills, type: TOPIC, pattern: LITERAL, host: "*", operation: WRITE, permission: DENY}
"""
FROM_GITOPS = """\
# Not converted: in.yaml, line 3: settings.topics.blacklist: manifests do not support it
# Not converted: in.yaml, line 6: services.cloud: '' is not a principal, such as User:ann
topics:
  orders: {partitions: 6, replicas: 2}
acls:
  ann: [write *, deny write bills]
  billing: [write bills, read orders, group billing]
"""
TOPICCTL = """\
meta: {name: orders, cluster: local, description: The orders.}
spec: {partitions: 4, replicationFactor: 2, retentionMinutes: 120, placement: {strategy: in-rack}}
---
meta: {name: readers}
spec:
  acls:
    - resource: {type: group, name: web, patternType: prefixed, principal: "User:ann", host: "*", permission: allow}
      operations: [Read]
"""
FROM_TOPICCTL = """\
# Not converted: in.yaml, line 2: spec.placement: a manifest does not place replicas; see 'kcli reassign place'
topics:
  orders: {partitions: 4, replicas: 2, retention.ms: 2h}
acls:
  ann: [group web*]
"""
STRIMZI = """\
kind: List
items:
  - kind: KafkaTopic
    metadata: {name: orders-x1}
    spec: {topicName: Orders_X, partitions: 2, config: {segment.bytes: 1073741824}}
    status: {observedGeneration: 1}
  - kind: KafkaUser
    metadata: {name: ann}
    spec:
      authentication: {type: tls-external}
      quotas: {requestPercentage: 55}
      authorization:
        type: simple
        acls:
          - {resource: {type: transactionalId, name: t, patternType: prefix}, operations: [Write]}
          - {resource: {type: cluster}, operation: DescribeConfigs, type: deny, host: 10.0.0.7}
  - {kind: KafkaConnect, metadata: {name: workers}}
"""
FROM_STRIMZI = """\
# Not converted: in.yaml, line 17: items[2]: KafkaConnect workers
topics:
  Orders_X: {partitions: 2, segment.bytes: 1GiB}
acls:
  CN=ann: [transactional-id t*, deny describe-configs cluster from 10.0.0.7]
quotas:
  CN=ann: {requests: 55%}
"""
EXAMPLES = {
    "jikkou": (JIKKOU, FROM_JIKKOU),
    "julie": (JULIE, FROM_JULIE),
    "kafka-gitops": (GITOPS, FROM_GITOPS),
    "topicctl": (TOPICCTL, FROM_TOPICCTL),
    "strimzi": (STRIMZI, FROM_STRIMZI),
}


@pytest.mark.parametrize("tool", EXAMPLES)
def test_a_file_of_another_tool_becomes_a_manifest_that_can_be_applied(place, monkeypatch, tool):
    original, expected = EXAMPLES[tool]
    place.write(original, "in.yaml")
    place.write("topics: {orders: {partitions: 6}}", "topics.yaml")
    text, error, code = place.manifest("import", tool, "in.yaml")
    assert (text, code) == (f"# Converted from {tool}.\n{expected}", 0)
    assert error.count("in.yaml, line") == expected.count("Not converted")
    place.write(text)
    monkeypatch.setenv("ANN_PASSWORD", "sesame")
    assert place.data("apply", "kafka.yaml", "--yes")["outcome"] == "done"


def test_import_with_the_wrong_tool_fails_instead_of_an_empty_manifest(place):
    place.write(JULIE)
    text, error, code = place.manifest("import", "strimzi", "kafka.yaml")
    assert (text, error.splitlines()[-1], code) == ("", "Check that you specified the right tool.", 1)


def test_an_import_rejects_a_value_that_a_comma_in_braces_would_cut_unless_it_is_not_converted(place):
    topic = "kind: KafkaTopic\nmetadata: {name: a, labels: {teams: shop,billing}}\nspec: {config: {retention.ms: %s}}"
    place.write(topic % "604800000", "in.yaml")
    assert "a: {retention.ms: 7d}" in place.manifest("import", "strimzi", "in.yaml")[0]
    place.write(topic % "604,800,000", "in.yaml")
    output, error, code = place.manifest("import", "strimzi", "in.yaml")
    assert (output, code) == ("", 1)
    assert error.startswith("in.yaml, line 3: spec.config.retention.ms: inside braces, a comma ends the value.")
