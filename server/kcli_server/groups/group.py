"""Group: what the coordinator needs of a group of any type, for committed offsets, lists and deletion.

Source: KIP-848 (several group types in one coordinator).
"""

from collections.abc import Iterable, Mapping
from collections.abc import Set as AbstractSet
from typing import Protocol

from kcli_server.groups.decision_builder import DecisionBuilder
from kcli_server.model.coordination import Entry


class Group(Protocol):
    """The interface common to all group types. The `check_` methods raise Rejected."""

    group_id: str
    # The type as ListGroups shows it: classic, consumer, share or streams.
    group_type: str

    @property
    def state_name(self) -> str: ...

    @property
    def members(self) -> Mapping[str, object]: ...

    @property
    def protocol_type(self) -> str | None: ...

    @property
    def is_empty(self) -> bool:
        """Whether the group has no members."""
        ...

    @property
    def is_replaceable(self) -> bool:
        """Return whether the group only stores offsets.

        Such a group can expire with its offsets, or be replaced by another group type.
        """
        ...

    def check_commit(
        self,
        member_id: str,
        instance_id: str | None,
        generation: int,
        *,
        transactional: bool,
        partitions: Iterable[tuple[str, int]] = (),
    ) -> None:
        """Check that a member may commit offsets for these partitions, which are given as topic names and indexes."""
        ...

    def check_fetch(self, member_id: str | None, member_epoch: int) -> None: ...

    def check_delete(self) -> None: ...

    def check_offset_delete(self) -> None: ...

    def is_subscribed_to(self, topic: str) -> bool: ...

    def retention_start_ms(self, commit_timestamp_ms: int) -> int | None:
        """Return the time from which a committed offset's retention period counts, or None if it cannot expire."""
        ...

    def on_offset_commit(self, decision: DecisionBuilder, member_id: str) -> None:
        """Handle a member's offset commit, which shows that the member is alive."""
        ...

    def on_topics_changed(self, names: AbstractSet[str]) -> None:
        """Handle the creation, deletion or expansion of the topics `names`."""
        ...

    def tombstones(self) -> list[Entry]:
        """Return tombstones for all of the group's records except its committed offsets."""
        ...
