"""Manifests with feature levels and connectors, and those that meet a lagging broker or an unreadable directory."""

import errno
import os

import pytest


def level(place):
    return place.world.features["x.version"].level


def test_apply_upgrades_a_feature_and_undo_does_not_downgrade_it(place):
    place.write("features: {x.version: 6}")
    assert place.manifest("apply", "kafka.yaml", "--dry-run")[2] == 0
    assert level(place) == 4
    assert place.data("apply", "kafka.yaml", "--yes")["outcome"] == "done"
    assert level(place) == 6
    out, err, _ = place.manifest("undo", "--yes")
    assert "level 4 of x.version; a downgrade may lose metadata" in out + err
    assert level(place) == 6


@pytest.mark.parametrize(
    ("new_level", "message"),
    [(3, "x.version is at level 4; level 3 may lose metadata."), (10, "Level 10 of x.version")],
    ids=["downgrade", "unsupported"],
)
def test_a_feature_level_that_cannot_be_set_fails_before_any_change(place, new_level, message):
    place.write(f"features: {{x.version: {new_level}}}\ntopics: {{orders: {{partitions: 1}}}}")
    _, err, code = place.manifest("apply", "kafka.yaml", "--yes")
    assert (message in err, code) == (True, 1)
    assert (level(place), place.world.topics) == (4, {})


def test_a_change_back_is_sent_although_a_lagging_broker_still_reports_its_value(place):
    place.script("topic orders 1:1:1\nset orders retention.ms=1000")
    place.write("topics: {orders: {partitions: 1, retention.ms: 2000}}")
    assert place.manifest("apply", "kafka.yaml", "--yes")[2] == 0
    place.script("set orders retention.ms=1000")
    place.write("topics: {orders: {partitions: 1, retention.ms: 1000}}")
    place.world.requests.clear()
    out, err, code = place.manifest("apply", "kafka.yaml", "--yes")
    assert ("The plan starts from the values of that change." in out + err, code) == (True, 0)
    assert "incremental_alter_configs" in place.world.requests


def test_a_julie_connector_gets_the_permissions_of_a_connect_worker(place):
    place.write(
        """
context: shop
projects:
  - name: web
    connectors: [{principal: "User:sink", group: sinks, status_topic: status, topics: {read: [clicks]}}]
""",
        "in.yaml",
    )
    place.write(place.manifest("import", "julie", "in.yaml")[0])
    assert place.manifest("apply", "kafka.yaml", "--yes")[2] == 0
    assert {acl.entry.principal for acl in place.world.acls} == {"User:sink"}
    own_topics = ("status", "connect-offsets", "connect-configs")
    assert {(acl.pattern.name, acl.entry.operation) for acl in place.world.acls} == {
        ("clicks", "READ"),
        ("sinks", "READ"),
        ("kafka-cluster", "CREATE"),
        *((topic, operation) for topic in own_topics for operation in ("READ", "WRITE")),
    }


def test_a_directory_that_cannot_be_read_is_not_taken_for_an_empty_one(place, monkeypatch):
    """With --prune, its topics would be deleted."""
    place.write("topics: {orders: {partitions: 1}}", "teams/shop.yaml")
    place.write("topics: {secrets: {partitions: 1}}", "teams/private/vault.yaml")
    scan = os.scandir

    def deny_private(path):  # the permission bits would not stop root
        if os.path.basename(path) == "private":
            raise PermissionError(errno.EACCES, "Permission denied", path)
        return scan(path)

    monkeypatch.setattr(os, "scandir", deny_private)
    _, err, code = place.manifest("apply", "teams", "--yes")
    assert (err, code) == ("Unable to read directory teams/private\nPermission denied.\n", 1)
    assert place.world.topics == {}
