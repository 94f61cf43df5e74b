"""Loading aiokafka's compiled reader in a new process."""

import subprocess
import sys

import pytest


def test_the_reader_can_be_imported_before_the_rest_of_aiokafka() -> None:
    program = (
        "import sys; from kcli_protocol.records import fast_reader as reader; "
        "reader.import_reader_only(); print(*sys.modules); "
        "from aiokafka import AIOKafkaConsumer; from aiokafka.record import MemoryRecords"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    loaded = set(done.stdout.split())
    assert "aiokafka.record._crecords.default_records" in loaded
    assert not loaded & {"asyncio", "aiokafka.client"}


READ_A_BATCH = """
from kcli_protocol.records import batch, build, fast_reader
data = build.build([batch.Record(0, 5, b"key", b"value")])
for _ in range(2):
    print(fast_reader.summarize(data, lambda records: [record.value for record in records]))
"""
WRONG_READER = """
from kcli_protocol.records import body
def DefaultRecordBatch(data):
    return [record._replace(value=None) for record in body.of_batch(data)]
"""


@pytest.mark.parametrize(("reader", "reason"), [("", "ImportError"), (WRONG_READER, "it decodes records differently")])
def test_incompatible_aiokafka_reader_falls_back_with_one_notice(tmp_path, reader, reason) -> None:
    package = tmp_path / "aiokafka"
    (package / "record/_crecords").mkdir(parents=True)
    (package / "__init__.py").touch()
    (package / "errors.py").write_text("class CorruptRecordException(Exception): ...")
    (package / "record/_crecords/default_records.py").write_text(reader)
    result = subprocess.run(
        [sys.executable, "-c", READ_A_BATCH], cwd=tmp_path, capture_output=True, text=True, check=True
    )
    (notice,) = result.stderr.splitlines()
    assert (result.stdout, reason in notice) == ("[b'value']\n" * 2, True)


def test_installed_aiokafka_reader_is_used_without_a_notice() -> None:
    assert subprocess.run([sys.executable, "-c", READ_A_BATCH], capture_output=True, check=True).stderr == b""
