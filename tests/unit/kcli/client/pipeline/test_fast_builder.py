"""kcli encodes keyed records itself if the batch builder of an aiokafka release cannot be trusted."""

from collections.abc import Iterator

import pytest
from aiokafka.record._crecords import default_records
from aiokafka.record._crecords.default_records import DefaultRecordBatchBuilder

from kcli.client.pipeline import fast_builder
from kcli.client.pipeline.decoding import own_records
from kcli.client.pipeline.encoding import OpenBatch, RecordChunk


class BuilderWithoutKeys(DefaultRecordBatchBuilder):
    def append(self, offset, timestamp, key, value, headers):
        return super().append(offset, timestamp, None, value, headers)


@pytest.fixture(autouse=True)
def unloaded_builder() -> Iterator[None]:
    fast_builder.load.cache_clear()
    yield
    fast_builder.load.cache_clear()


@pytest.mark.parametrize(
    ("builder", "is_trusted"), [(DefaultRecordBatchBuilder, True), (BuilderWithoutKeys, False), (None, False)]
)
def test_batch_is_the_same_with_any_release(
    builder: type | None, is_trusted: bool, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(default_records, "DefaultRecordBatchBuilder", builder)
    chunk = RecordChunk(values=[bytes(400)] * 4, keys=[b"a", b"b", b"c", b"d"])
    batch = OpenBatch(5)
    assert batch.add_keyed(chunk, [0, 2, 3], timestamp_ms=5, max_size=1000, mark="first") == 2
    closed = batch.close(0)
    assert ([record.key for record in own_records(closed)], closed.marks) == ([b"a", b"c"], (("first", [0, 2]),))
    assert ("cannot use the record encoder" not in capsys.readouterr().err) == is_trusted
