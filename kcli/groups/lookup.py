"""What a cluster reports about groups and their partitions. What it does not report is added to `failed`."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import NamedTuple, TypeVar

from kcli.client.admin import Admin
from kcli.client.model import Topic, TopicPartition
from kcli.client.model.groups import SHARE_TYPE, STREAMS_TYPE, CommittedOffset, FailedItem, Group, GroupListing
from kcli.client.model.offsets import LogPosition
from kcli.errors import Failure, Refused, unsupported_groups
from kcli.groups.plan import groups as plan
from kcli.text.spelling import did_you_mean
from kcli_protocol.errors import ErrorCode

Answer = TypeVar("Answer")
Failed = dict[FailedItem, Refused]  # by partition or group: what could not be read or changed


class GroupKind(NamedTuple):
    """A kind of groups that not all brokers support. `describe` is the API key of the request that describes one."""

    name: str
    type: str
    states: Sequence[str]
    describe: int


SHARE = GroupKind("share", SHARE_TYPE, plan.SHARE_STATES, 77)
STREAMS = GroupKind("streams", STREAMS_TYPE, plan.STREAMS_STATES, 89)


@contextmanager
def explain_unsupported(kind: GroupKind) -> Iterator[None]:
    """Turn UNSUPPORTED_VERSION into a Setup error which says that the cluster has no groups of this kind."""
    try:
        yield
    except Refused as refused:
        if refused.code != ErrorCode.UNSUPPORTED_VERSION:
            raise
        raise unsupported_groups(kind.name) from refused


def list_groups(admin: Admin, failed: Failed, kind: GroupKind | None = None) -> tuple[GroupListing, ...]:
    """All groups of a kind (None: consumer groups), by name. Brokers that do not answer are added to `failed`.

    Raises Setup: the brokers do not support groups of this kind.
    """
    missing: Failed = {}
    groups = admin.list_groups(missing)
    failed |= plan.incomplete_list_errors(missing)
    if kind is None:
        return plan.only_consumer_groups(groups)
    groups = plan.filter_by_type(groups, kind.type, None)
    if not groups:
        cluster = admin.describe_cluster()
        if cluster.brokers and kind.describe not in admin.api_versions(cluster.brokers[0].id):
            raise unsupported_groups(kind.name)
    return groups


def choose_groups(
    admin: Admin, groups: Sequence[str], failed: Failed, kind: GroupKind | None = None, *, all_groups: bool
) -> tuple[str, ...]:
    """The groups of --group, or all of a kind (None: consumer groups); by name, each once."""
    if all_groups:
        return tuple(group.id for group in list_groups(admin, failed, kind))
    return tuple(sorted(set(groups)))


def describe_groups(admin: Admin, groups: Sequence[str], failed: Failed) -> Mapping[str, Group]:
    """Describe groups; those that do not exist are added to `failed`. Raises Refused: none exists."""
    answers = admin.describe_groups(groups) if groups else {}
    return require_any(admin, {name: answers[name] for name in groups}, failed)


def require_any(admin: Admin, answers: Mapping[str, Answer | Refused], failed: Failed) -> dict[str, Answer]:
    """The successful answers by group; the refused ones are added to `failed`. Raises Refused: all were refused."""
    successful = _successful(answers, failed)
    if answers and not successful:
        first = next(answer for answer in answers.values() if isinstance(answer, Refused))
        if first.code == ErrorCode.GROUP_ID_NOT_FOUND:
            first.advice = suggest_group(admin, next(iter(answers)))
        raise first
    return successful


def committed_offsets(
    admin: Admin, groups: Sequence[str], failed: Failed
) -> dict[str, Mapping[TopicPartition, CommittedOffset]]:
    """The committed offsets of groups; groups that are refused are added to `failed`. Raises Refused: all were."""
    answers = admin.list_group_offsets(groups) if groups else {}
    offsets = _successful({name: answers[name] for name in groups}, failed)
    if groups and not offsets:
        raise next(answer for answer in answers.values() if isinstance(answer, Refused))
    return offsets


def _successful(answers: Mapping[str, Answer | Refused], failed: Failed) -> dict[str, Answer]:
    failed.update({name: answer for name, answer in answers.items() if isinstance(answer, Refused)})
    return {name: answer for name, answer in answers.items() if not isinstance(answer, Refused)}


def suggest_group(admin: Admin, group: str) -> str | None:
    """Advice for a group that does not exist."""
    return did_you_mean(group, [listed.id for listed in admin.list_groups()])


def missing_group(admin: Admin, group: str) -> Failure:
    """The failure for a group that does not exist, with a similar name or else the command that lists groups."""
    suggestion = suggest_group(admin, group)
    command = () if suggestion else ("groups", "list")
    return Failure(f"There is no group {group}", suggestion or "See which groups exist:", command=command)


def list_positions(
    admin: Admin, partitions: Collection[TopicPartition], place: int, failed: Failed
) -> dict[TopicPartition, LogPosition]:
    """The positions in partitions at a time or place; partitions that are refused are added to `failed`."""
    answers = admin.list_offsets(dict.fromkeys(partitions, place)) if partitions else {}
    failed.update({key: answer for key, answer in answers.items() if isinstance(answer, Refused)})
    return {key: answer for key, answer in answers.items() if not isinstance(answer, Refused)}


def list_offsets(
    admin: Admin, partitions: Collection[TopicPartition], place: int, failed: Failed
) -> dict[TopicPartition, int]:
    """As `list_positions`, without timestamps."""
    return {key: position.offset for key, position in list_positions(admin, partitions, place, failed).items()}


def existing_partitions(admin: Admin, partitions: Collection[TopicPartition], failed: Failed) -> set[TopicPartition]:
    """The partitions that exist; the others are added to `failed`."""
    topics = admin.describe_topics(sorted({topic for topic, _ in partitions})) if partitions else ()
    existing = {TopicPartition(topic.name, partition.id) for topic in topics for partition in topic.partitions}
    missing = sorted(set(partitions) - existing)
    failed.update({key: Refused(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) for key in missing})
    return set(partitions) & existing


def topics_of_scopes(admin: Admin, scopes: Iterable[plan.Scope]) -> tuple[Topic, ...]:
    """The existing topics that `scopes` name without partitions. Raises Failure, in Kafka's words: a name is empty."""
    names = sorted({topic for topic, numbers in scopes if numbers is None})
    if "" in names:
        raise Failure("The given topic name '' cannot be represented in a request.")
    return tuple(admin.describe_topics(names)) if names else ()
