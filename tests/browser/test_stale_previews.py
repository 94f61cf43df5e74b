"""Somebody else changes a form's target between the preview and the confirmation.

tests/unit/kcli/monitor/test_confirmations.py has the topics' forms, a new user, and the protection of a context.
"""

from base64 import b64decode
from contextlib import closing

import confluent_kafka
import pytest
from playwright.sync_api import expect

from kcli.client.model import TopicPartition
from kcli.client.model.acls import Acl, AclEntry, ResourcePattern
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from tests.support.servers.broker import kcli
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, produce


def run(cluster, *words: str) -> str:
    result = kcli(*words, *cluster.options)
    assert result.returncode == 0, result
    return result.stdout.decode()


@pytest.fixture
def group(editor, cluster, admin, topic: str) -> str:
    """A group without members at offset 1 of 3, whose view is open."""
    produce(cluster.bootstrap, topic, [b"1", b"2", b"3"])
    require(admin.alter_group_offsets({topic: {TopicPartition(topic, 0): CommittedOffset(1)}})[topic])
    editor.go("group", name=topic)
    editor.shows("Empty")
    return topic


@pytest.mark.parametrize(
    ("button", "values", "error"),
    [("Reset offsets", {"the end": True}, "active members"), ("Delete group", None, "not empty")],
)
def test_a_group_that_has_started_keeps_its_offsets(editor, cluster, admin, topic, group, button, values, error):
    editor.preview(button, values)
    configs = {"bootstrap.servers": cluster.bootstrap, "group.id": group, "enable.auto.commit": False}
    with closing(confluent_kafka.Consumer(configs)) as consumer:
        consumer.subscribe([topic])
        until(lambda: consumer.poll(0.1) is not None, 60, "a record")
        editor.confirm_in_vain(error)
    assert admin.list_group_offsets([group])[group][topic, 0].offset == 1


def test_a_reset_of_all_topics_commits_nothing_for_a_recreated_one(editor, cluster, admin, topic, group):
    editor.preview("Reset offsets", {"the end": True})
    admin.delete_topics([topic])
    until(lambda: not admin.describe_topics([topic]), 60, "the deletion")
    create_topic(cluster.bootstrap, topic, 2)
    editor.confirm_in_vain("was deleted or replaced")
    assert admin.list_group_offsets([group])[group] == {}


@pytest.mark.parametrize(
    ("button", "values"), [("Change password of dora", {"Password": "other"}), ("Delete the user dora", None)]
)
def test_a_deleted_user_stays_deleted(editor, admin, user, button, values):
    editor.go("security")
    editor.preview(button, values)
    admin.alter_user_scram_credentials(user, (), ["SCRAM-SHA-512"])
    until(lambda: user not in admin.describe_user_scram_credentials(), 60, "the deletion")
    editor.confirm_in_vain(user)
    assert user not in admin.describe_user_scram_credentials()


@pytest.mark.parametrize(
    ("button", "values"),
    [
        ("Add quota", {"Quota": "Request time", "User": "dora", "Limit": "20"}),
        ("Change request_percentage of user dora", {"Limit": "20"}),
        ("Remove request_percentage of user dora", None),
    ],
)
def test_a_quota_that_was_changed_after_the_preview_stays(editor, admin, user, button, values):
    editor.go("security")
    editor.preview(button, values)
    admin.alter_client_quotas((("user", user),), {"request_percentage": 70})
    editor.confirm_in_vain("Somebody else has changed request_percentage after the preview")
    assert admin.describe_client_quotas({"user": user}) == {(("user", user),): {"request_percentage": 70}}


def test_undo_keeps_a_quota_that_was_changed_after_its_preview(editor, admin, user):
    editor.go("security")
    editor.preview("Change request_percentage of user dora", {"Limit": "20"})
    editor.confirm(close=False)
    editor.press("Undo")
    expect(editor.dialog.get_by_role("button", name="Cancel")).to_be_visible()
    admin.alter_client_quotas((("user", user),), {"request_percentage": 70})
    editor.confirm_in_vain("changed")
    assert admin.describe_client_quotas({"user": user}) == {(("user", user),): {"request_percentage": 70}}


@pytest.mark.parametrize(
    ("table", "button", "values", "entity", "config"),
    [
        ("configs", "Change", {"New value": "20s", "this broker": True}, "--broker", "log.cleaner.backoff.ms=30000"),
        ("log levels", "Change the level of", {"ERROR": True}, "--broker-logger", "kafka.request.logger=FATAL"),
    ],
)
def test_a_broker_config_that_was_changed_after_the_preview_stays(
    editor, cluster, table, button, values, entity, config
):
    name = config.partition("=")[0]
    editor.go("broker", name=2)
    editor.fill({f"Filter {table}": name})
    editor.preview(f"{button} {name}", values)
    run(cluster, "configs", "--alter", entity, "2", "--add-config", config)
    editor.confirm_in_vain(f"Somebody else has changed {name} after the preview")
    assert config in run(cluster, "configs", "--describe", entity, "2")
    run(cluster, "configs", "--alter", entity, "2", "--delete-config", name)


def acl_of_erik(topic: str, operation: str) -> Acl:
    return Acl(ResourcePattern("TOPIC", topic, "LITERAL"), AclEntry("User:erik", "*", operation, "ALLOW"))


def test_undo_keeps_an_acl_that_somebody_else_has_added_first(editor, admin, topic):
    theirs = acl_of_erik(topic, "WRITE")
    editor.go("topic", name=topic)
    editor.preview("Add ACL", {"User": "erik", "produce to a topic": True})
    require(admin.create_acls([theirs])[theirs])
    editor.confirm()
    editor.undo_last("User:erik")
    assert admin.describe_acls(theirs.pattern) == (theirs,)


def test_remove_keeps_an_acl_that_has_joined_its_row(editor, admin, topic):
    shown, later = acl_of_erik(topic, "READ"), acl_of_erik(topic, "WRITE")
    require(admin.create_acls([shown])[shown])
    editor.go("topic", name=topic)
    editor.preview(f"Remove the ACL: User:erik may read the topic {topic}.")
    require(admin.create_acls([later])[later])
    editor.confirm()
    assert admin.describe_acls(shown.pattern) == (later,)


@pytest.mark.parametrize(("button", "values"), [("Renew", {"For": "1h"}), ("Expire", None)])
def test_the_successor_of_a_token_is_not_changed(editor, token_owner, button, values):
    (token,) = token_owner.describe_delegation_tokens()
    editor.go("security")
    editor.preview(f"{button} the token {token.id}", values)
    token_owner.expire_delegation_token(b64decode(token.hmac), -1)
    successor = token_owner.create_delegation_token(None, (), -1)
    editor.confirm_in_vain(token.id)
    assert token_owner.describe_delegation_tokens() == (successor,)


def test_a_feature_that_was_changed_after_the_preview_stays(editor, cluster):
    editor.go("cluster")
    editor.preview("Change streams.version", {"Level": "0"})
    run(cluster, "features", "downgrade", "--feature", "streams.version=0")
    editor.confirm_in_vain("Somebody else has changed streams.version after the preview")
    run(cluster, "features", "upgrade", "--feature", "streams.version=1")
    expect(editor.dialog.get_by_role("button", name="Undo")).to_have_count(0)
