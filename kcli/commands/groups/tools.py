"""Kafka has a tool for each group type. `kcli groups reset` and `delete` run the tool that matches their group."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model.groups import SHARE_TYPE, STREAMS_TYPE
from kcli.command_line import options
from kcli.errors import BrokerError, Failure
from kcli.groups import lookup, overview
from kcli.groups.connected import java_exceptions
from kcli.groups.delete import GroupRemoval
from kcli.groups.reset import GroupReset
from kcli.presentation import Presentation
from kcli_protocol.errors import ErrorCode


class GroupTool(NamedTuple):
    kafka: options.KafkaTool
    reset: type[GroupReset]
    removal: type[GroupRemoval]


@contextmanager
def tool_for(
    admin: Admin, groups: Sequence[str], presentation: Presentation, creation: Sequence[str] = ()
) -> Iterator[GroupTool]:
    """Provide the tool for the type of these groups. Failures in the block get that tool's wording.

    creation  the command to suggest for a group that does not exist
    """
    tool = _import_tool(_common_type(admin, groups, creation))
    try:
        with java_exceptions(presentation):
            yield tool
    except Failure as failure:
        tool.kafka.add_envelope(failure, presentation)
        raise


def _common_type(admin: Admin, groups: Sequence[str], creation: Sequence[str]) -> str | None:
    """Return the groups' type; None for consumer groups. Raises Failure if one does not exist, or the types differ."""
    types = overview.types_of_groups(admin.list_groups({}), groups)
    # A group may be missing from the list because its coordinator is down, or for lack of permissions.
    unlisted = [name for name, group_type in types.items() if not group_type]
    for name, result in (admin.describe_groups(unlisted) if unlisted else {}).items():
        if isinstance(result, BrokerError) and result.code == ErrorCode.GROUP_ID_NOT_FOUND:
            raise lookup.missing_group(admin, name, creation)
    distinct = {group_type if group_type in (SHARE_TYPE, STREAMS_TYPE) else None for group_type in types.values()}
    if len(distinct) > 1:
        listed = ", ".join(f"{name} ({group_type})" for name, group_type in types.items())
        raise Failure(f"These groups have different types: {listed}", "Use one command for each type.")
    return distinct.pop()


def _import_tool(group_type: str | None) -> GroupTool:
    if group_type == SHARE_TYPE:
        from kcli.commands import share_groups as share
        from kcli.commands.share_groups.delete import ShareGroupRemoval
        from kcli.commands.share_groups.reset import ShareGroupReset

        return GroupTool(share.command.kafka, ShareGroupReset, ShareGroupRemoval)
    if group_type == STREAMS_TYPE:
        from kcli.commands import streams_groups as streams
        from kcli.commands.streams_groups.delete import StreamsGroupRemoval
        from kcli.commands.streams_groups.reset import AnyTopicReset

        return GroupTool(streams.command.kafka, AnyTopicReset, StreamsGroupRemoval)
    from kcli.commands import consumer_groups as consumer
    from kcli.commands.consumer_groups.delete import ConsumerGroupRemoval
    from kcli.commands.consumer_groups.reset import ConsumerGroupReset

    return GroupTool(consumer.command.kafka, ConsumerGroupReset, ConsumerGroupRemoval)
