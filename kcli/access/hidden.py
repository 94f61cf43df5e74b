"""Detects what brokers hide: their lists omit the resources that a user may not describe, and report no error.

A conclusion from the absence of something, such as "this broker has no replicas", has to rule that out first.
"""

from collections.abc import Collection, Iterable

from kcli.client.admin import Admin
from kcli.client.model.moves import LogDirectory
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode

HIDDEN_TOPICS = "Brokers have replicas of topics that this user is not authorized to describe"
HIDDEN_TRANSACTIONS = "This user is not authorized to describe all transactional IDs"
# Only a permission on all transactional IDs is likely to cover this ID.
_UNUSED_TRANSACTIONAL_ID = "kcli-permission-check"


def has_hidden_topics(admin: Admin, directories: Iterable[LogDirectory], visible_topics: Collection[str]) -> bool:
    """Return whether the log directories contain a topic that this user is not authorized to describe.

    DescribeLogDirs lists all topics, regardless of topic ACLs.
    """
    unlisted = {replica.topic for directory in directories for replica in directory.replicas}.difference(visible_topics)
    return bool(unlisted) and is_any_topic_hidden(admin, unlisted)  # an unlisted topic may also be new, or deleted


def is_any_topic_hidden(admin: Admin, names: Collection[str]) -> bool:
    """Return whether this user lacks DESCRIBE on any of these topics.

    Brokers check that first, so they need not exist.
    """
    try:
        admin.describe_topics(sorted(names))
    except BrokerError as error:
        if error.code not in (ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.INVALID_TOPIC_EXCEPTION):
            raise
        return error.code == ErrorCode.TOPIC_AUTHORIZATION_FAILED
    return False


def may_hide_transactions(admin: Admin) -> bool:
    """Return whether ListTransactions may omit transactional IDs that this user may not describe.

    ACLs that only restrict certain IDs are not detected.
    """
    result = admin.describe_transactions([_UNUSED_TRANSACTIONAL_ID])[_UNUSED_TRANSACTIONAL_ID]
    return isinstance(result, BrokerError) and result.code == ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
