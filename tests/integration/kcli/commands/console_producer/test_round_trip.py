"""`console-consumer --output json | console-producer --input json` copies any records exactly."""

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st

from kcli.client.pipeline.decoding import FetchedBatch, split_batches
from kcli.client.pipeline.encoding import OpenBatch
from kcli_protocol.records.batch import CODECS

# Strings with line endings, byte order marks or JSON; some start like schema-framed records, and one is decoded.
TRICKY = [b"", b"null", b"\r\n", b"\xef\xbb\xbf", b'{"a": 1.10}', b"\0\0\0\0\1\xff", "\u2028\x85".encode()]
FIELD = st.none() | st.sampled_from(TRICKY) | st.binary(max_size=30) | st.text(max_size=10).map(str.encode)
HEADER = st.tuples(st.sampled_from(["a", "a", "", "ü", "\udcff"]), FIELD)
TIMESTAMP = st.sampled_from([-1, 0]) | st.integers(0, 1 << 62)
RECORD = st.tuples(FIELD, FIELD, st.lists(HEADER, max_size=4).map(tuple), TIMESTAMP)
PARTITIONS = st.lists(st.lists(RECORD, min_size=25, max_size=40), min_size=2, max_size=2)


def stored(cluster, topic, partition):
    """Return a partition's records without their offsets, and the codecs of its batches."""
    data = memoryview(cluster.logs[topic, partition].read(0))
    batches = [FetchedBatch(topic, partition, head, batch, 0) for head, batch in split_batches(data)]
    records = [(r.key, r.value, tuple(r.headers), r.timestamp) for batch in batches for r in batch.records()]
    return records, {CODECS[batch.head.codec] for batch in batches}


@pytest.mark.parametrize("codec", CODECS)
@settings(max_examples=2, deadline=None, phases=[Phase.generate], suppress_health_check=list(HealthCheck))
@given(partitions=PARTITIONS)
def test_records_are_copied_exactly(kcli, codec, partitions):
    source, copy = (f"{name}-{len(kcli.cluster.ids)}" for name in ("source", "copy"))  # new ones for each example
    for topic in (source, copy):
        kcli.cluster.add_topic(topic, len(partitions))
    for partition, records in enumerate(partitions):
        batch = OpenBatch(records[0][-1])
        for record in records:
            batch.add(*record)
        kcli.cluster.logs[source, partition].append(b"".join(batch.close(CODECS.index(codec)).pieces()))
    printed, notices, code = kcli(
        f"console-consumer --topic {source} --from-beginning --until latest --output json --value-format json"
    )
    assert code == 0, notices
    assert kcli(f"console-producer --topic {copy} --input json --compression-codec {codec}", printed) == (b"", "", 0)
    for partition, records in enumerate(partitions):
        assert stored(kcli.cluster, copy, partition) == (records, {codec})


def test_an_edited_value_decoded_is_rejected_until_its_format_is_given(kcli):
    assert kcli("produce t", b'{"state": "old"}\n' * 2)[2] == 0
    dump = kcli("consume t -e --json --value-format json")[0]
    edited = dump.replace(b'"old"}', b'"new"}')
    assert kcli("produce t --input json", dump) == (b"", "", 0)
    _, errors, code = kcli("produce t --input json", edited)
    assert ("Line 1: the bytes of value would be sent, but value_decoded may differ" in errors, code) == (True, 1)
    assert kcli("produce t --input json --value-format json", edited) == (b"", "", 0)
    assert kcli.cluster.values() == [b'{"state": "old"}'] * 4 + [b'{"state":"new"}'] * 2
