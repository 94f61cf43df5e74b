"""The module that decides for each type of group, and what the shard expects of such a module."""

from collections.abc import Mapping
from typing import Any, Protocol

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.heartbeat import HeartbeatRequest
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupResponse
from kcli_protocol.messages.leave_group import LeaveGroupRequest, LeaveGroupResponse
from kcli_protocol.messages.sync_group import SyncGroupRequest, SyncGroupResponse
from kcli_server.groups.classic import classic_group_rebalance, classic_group_requests
from kcli_server.groups.classic.classic_group import ClassicGroup
from kcli_server.groups.classic.classic_group_requests import JoinGroupCaller
from kcli_server.groups.consumer import classic_members, consumer_group_heartbeat
from kcli_server.groups.consumer.consumer_group import ConsumerGroup
from kcli_server.groups.decision_builder import DecisionBuilder
from kcli_server.groups.group_configs import GroupConfig
from kcli_server.groups.share import share_group_heartbeat
from kcli_server.groups.share.share_group import ShareGroup
from kcli_server.groups.streams import streams_group_heartbeat
from kcli_server.groups.streams.streams_group import StreamsGroup


class GroupModule(Protocol):
    """The interface of each group type's module. Its functions take a group and the configs of that type."""

    def on_loaded(self, group: Any, decision: DecisionBuilder, configs: Any) -> None:
        """Start the sessions of a group's members after this broker has become its coordinator."""

    def on_timer(self, group: Any, decision: DecisionBuilder, configs: Any, kind: str, member_id: str) -> None:
        """Handle a timer, possibly left by an earlier group with this id.

        `member_id` is empty for a group-level timer.
        """


class ClassicProtocolModule(Protocol):
    """The handlers for the classic protocol's requests. They take a group and the configs of its type."""

    def join_group(
        self,
        group: Any,
        decision: DecisionBuilder,
        config: GroupConfig,
        request: JoinGroupRequest,
        caller: JoinGroupCaller,
    ) -> JoinGroupResponse | None: ...

    def sync_group(
        self, group: Any, decision: DecisionBuilder, request: SyncGroupRequest
    ) -> SyncGroupResponse | None: ...

    def heartbeat(
        self, group: Any, decision: DecisionBuilder, config: GroupConfig, request: HeartbeatRequest
    ) -> ErrorCode: ...

    def leave_group(
        self, group: Any, decision: DecisionBuilder, config: GroupConfig, request: LeaveGroupRequest
    ) -> LeaveGroupResponse: ...


MODULES: Mapping[str, GroupModule] = {
    ClassicGroup.group_type: classic_group_rebalance,
    ConsumerGroup.group_type: consumer_group_heartbeat,
    ShareGroup.group_type: share_group_heartbeat,
    StreamsGroup.group_type: streams_group_heartbeat,
}
CLASSIC_PROTOCOL: Mapping[str, ClassicProtocolModule] = {
    ClassicGroup.group_type: classic_group_requests,
    ConsumerGroup.group_type: classic_members,
}
