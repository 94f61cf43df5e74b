"""Kafka has a tool for each group type. `kcli groups reset` and `delete` run the tool that matches their group."""

from collections.abc import Sequence

import click

from kcli.client.connection import Connection
from kcli.client.model.groups import SHARE_TYPE, STREAMS_TYPE
from kcli.command_line import options
from kcli.errors import BrokerError, Failure
from kcli.groups import lookup, overview
from kcli.report import Report
from kcli_protocol.errors import ErrorCode

CONSUMER_TOOL = "consumer-groups"
SHARE_TOOL = "share-groups"
STREAMS_TOOL = "streams-groups"
TOOLS = {SHARE_TYPE: SHARE_TOOL, STREAMS_TYPE: STREAMS_TOOL}


def tool_for(connection: Connection, groups: Sequence[str]) -> str:
    """Return the name of the kcli command that manages groups of this type, such as consumer or share groups.

    Raises Failure if a group does not exist, or the groups need different commands.
    """
    with options.open_admin(connection) as admin:
        types = overview.types_of_groups(admin.list_groups({}), groups)
        # A group may be missing from the list because its coordinator is down, or for lack of permissions.
        unlisted = [name for name, group_type in types.items() if not group_type]
        for name, result in (admin.describe_groups(unlisted) if unlisted else {}).items():
            if isinstance(result, BrokerError) and result.code == ErrorCode.GROUP_ID_NOT_FOUND:
                raise lookup.missing_group(admin, name)
    tools = {TOOLS.get(group_type, CONSUMER_TOOL) for group_type in types.values()}
    if len(tools) > 1:
        listed = ", ".join(f"{name} ({group_type})" for name, group_type in types.items())
        raise Failure(f"These groups have different types: {listed}", "Use one command for each type.")
    return tools.pop()


def run_tool(tool: str, words: Sequence[str]) -> Report:
    """Run the kcli command `tool` with the arguments `words` against the current cluster, and return its report."""
    command = _import_tool(tool)
    command.name = tool
    return options.run_for_report(command, tool, words)


def _import_tool(tool: str) -> click.Command:
    if tool == SHARE_TOOL:
        from kcli.commands import share_groups

        return share_groups.command
    if tool == STREAMS_TOOL:
        from kcli.commands import streams_groups

        return streams_groups.command
    from kcli.commands import consumer_groups

    return consumer_groups.command
