"""The columns of the list of groups."""

from collections.abc import Sequence

from kcli.client.model.groups import CONSUMER_PROTOCOL, UNKNOWN_STATE, GroupListing
from kcli.errors import few_of
from kcli.groups.plan.group_row import GroupRow
from kcli.groups.plan.positions import PartitionRow, total_lag
from kcli.text.columns import COUNT, NAME, NAMES, UNKNOWN, Column, Value, at_least, names_value
from kcli.text.fitting import draw
from kcli.text.joining import join_lines
from kcli.text.listing import Listing
from kcli.text.tables import is_on_terminal

NO_GROUPS = "No groups are visible to this user.\n"
NO_MATCH = "No visible group matches these options.\n"
HIDDEN_OFFSETS = "This user may not describe all topics, and the lag omits those that are hidden."
HIDDEN_TOPICS = "This user may not describe all topics that --where may mean, and brokers omit the offsets in those."
# The reads of the columns.
MEMBERS = "members"
OFFSETS = "offsets"
LOGS = "logs"
MAX_TOPICS = 3  # in a cell on a terminal


def lag_value(partitions: Sequence[PartitionRow] | None, may_have_hidden_offsets: bool = False) -> Value:
    """The lag in these partitions as the value of a column. It does not apply if there are none."""
    if partitions is None:
        return UNKNOWN
    lag, is_complete = total_lag(partitions, may_have_hidden_offsets)
    if lag is None:
        return None if is_complete else UNKNOWN
    return lag if is_complete else at_least(lag)


def topics_cell(topics: Sequence[str] | None) -> str | None:
    """On a terminal, name only the first topics, so that one row cannot fill the screen."""
    return few_of(topics, most=MAX_TOPICS) if topics and is_on_terminal() else None


def _topics(row: GroupRow) -> Value:
    return UNKNOWN if row.topics is None else names_value(row.topics, is_complete=not row.may_have_hidden_topics)


def _type_and_protocol(row: GroupRow) -> str:
    """The protocol is shown where the type does not imply it, as for Kafka Connect."""
    group = row.listed
    is_implied = group.protocol in ("", CONSUMER_PROTOCOL, group.type.lower())
    return group.type if is_implied else f"{group.type} ({group.protocol})"


_LISTED: tuple[Column[GroupRow], ...] = (
    Column("group", lambda row: row.listed.id, NAME),
    Column("type", lambda row: row.listed.type, text=_type_and_protocol, priority=1),
    Column(
        "state",
        lambda row: UNKNOWN if row.listed.state == UNKNOWN_STATE else row.listed.state,
        text=lambda row: row.listed.state,
        priority=3,
    ),
)
GROUPS = Listing[GroupRow](
    "group",
    [
        *_LISTED,
        Column(
            "members",
            lambda row: UNKNOWN if row.member_count is None else row.member_count,
            COUNT,
            priority=4,
            reads=[MEMBERS],
        ),
        Column(
            "lag",
            lambda row: lag_value(*row.positions) if row.positions else UNKNOWN,
            COUNT,
            reads=[MEMBERS, OFFSETS, LOGS],
        ),
        Column(
            "topics",
            _topics,
            NAMES,
            text=lambda row: topics_cell(row.topics),
            priority=2,
            reads=[MEMBERS, OFFSETS],
        ),
        Column("protocol", lambda row: row.listed.protocol, is_default=False),
    ],
)


def states_table(groups: Sequence[GroupListing], *, is_filtered: bool) -> str:
    """The table of `kcli groups list --state` in a pipe. Kafka's table has no states."""
    if not groups:
        return NO_MATCH if is_filtered else NO_GROUPS
    return join_lines(draw(_LISTED, [GroupRow(group) for group in groups]))
