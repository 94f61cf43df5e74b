"""Finds the committed offsets whose leader epoch shows that their log has lost records, and has reused their offsets.

A wrong epoch, as some clients commit it, looks the same. Source: KIP-320.
"""

from collections.abc import Iterable, Mapping

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import Commit
from kcli.client.model.offsets import LogPosition
from kcli.errors import BrokerError
from kcli.groups.lookup import Failed
from kcli_protocol.errors import ErrorCode


def first_lost_offsets(
    admin: Admin, commits: Iterable[Commit], ends: Mapping[TopicPartition, LogPosition], failed: Failed
) -> dict[Commit, int]:
    """Return the first lost offset of each commit that is beyond the end of its epoch. Errors go to `failed`.

    `ends` has the present leader epochs. Only commits of earlier epochs need a request.
    """
    outdated = [
        (partition, commit)
        for partition, commit in commits
        if partition in ends and 0 <= commit.leader_epoch < ends[partition].leader_epoch
    ]
    epochs = dict.fromkeys((partition, commit.leader_epoch) for partition, commit in outdated)
    epoch_ends = admin.epoch_end_offsets(epochs) if epochs else {}
    lost = {}
    for partition, commit in outdated:
        end = epoch_ends[partition, commit.leader_epoch]
        if isinstance(end, BrokerError):
            if end.code != ErrorCode.UNSUPPORTED_VERSION:  # no consumer can check the epoch there either
                failed[partition] = end
        elif 0 <= end < commit.offset:
            lost[partition, commit] = end
    return lost
