"""Batches that are too large for one request are sent in several."""

from hypothesis import given
from hypothesis import strategies as st

from kcli.client.admin.retries import chunks


@given(st.lists(st.integers(1, 9)), st.integers(1, 20))
def test_chunks_keep_all_items_in_order_within_the_size_limit(sizes: list[int], limit: int) -> None:
    items = [*enumerate(sizes)]
    parts = [*chunks(items, limit, lambda item: item[1])]
    assert [item for part in parts for item in part] == items
    assert all(sum(size for _, size in part) <= limit or len(part) == 1 for part in parts)
    assert all(part for part in parts)
