"""The values that --where compares in the lists of groups and of their lag."""

from kcli.client.model.groups import UNKNOWN_STATE, GroupLag
from kcli.groups.render import lag
from kcli.text.columns import UNKNOWN


def test_lag_without_visible_offsets_is_unknown_if_some_may_be_hidden() -> None:
    group = GroupLag("g", "Empty", 0, ())
    assert lag.GROUPS.column("lag").value(group) is None
    assert lag.GROUPS.column("lag").value(group._replace(may_have_hidden_offsets=True)) == UNKNOWN


def test_topics_are_unknown_without_the_offsets() -> None:
    assert lag.GROUPS.column("topics").value(GroupLag("g", UNKNOWN_STATE, None, None)) == UNKNOWN
