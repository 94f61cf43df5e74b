"""A group in a list, with the figures that have been read for it."""

from typing import TYPE_CHECKING, NamedTuple

from kcli.client.model.groups import GroupListing

if TYPE_CHECKING:  # a plain list reads no positions
    from kcli.groups.plan.positions import GroupPositions


class GroupRow(NamedTuple):
    """A figure is None if it is unknown.

    may_have_hidden_topics  `topics` may lack a topic of --where, since this user may not describe it
    """

    listed: GroupListing
    member_count: int | None = None
    topics: tuple[str, ...] | None = None
    positions: GroupPositions | None = None
    may_have_hidden_topics: bool = False


def figures_data(row: GroupRow) -> dict[str, object]:
    """Return the known figures of a group for --output json."""
    data: dict[str, object] = {}
    if row.member_count is not None:
        data["memberCount"] = row.member_count
    if row.topics is not None:
        data["topics"] = list(row.topics)
    if row.positions is not None:
        from kcli.groups.plan.positions import total_lag

        data["lag"], data["lagIsAll"] = total_lag(*row.positions)
    return data
