"""Arbitrary records for property tests."""

from hypothesis import strategies as st

from kcli_protocol.records.batch import Record

RECORD = st.builds(
    Record,
    st.just(0),
    st.integers(0, 1 << 50),
    st.none() | st.binary(max_size=90),
    st.none() | st.binary(max_size=300),
    st.lists(st.tuples(st.text(max_size=70), st.none() | st.binary(max_size=70)), max_size=3).map(tuple),
)
