"""kcli share-consumer-perf-test: its columns are those of Kafka's tool, and its JSON output follows the schema."""

import json
from pathlib import Path

import jsonschema
import pytest

from kcli.perf import json_results, render
from kcli.perf.model import Latencies
from kcli.perf.share_consumer_run import ShareConsumerResult, ShareConsumersResult
from tests.support.fake_admin.world import run

SCHEMA = json.loads((Path(__file__).parents[4] / "schemas/output/share-consumer-perf-test.schema.json").read_text())


def test_result_row_lists_rates_before_the_record_count() -> None:
    """As recorded from Kafka's tool: 20000 records of 100 bytes in 10815 ms.

    An interval row uses that interval's rates.
    """
    assert render.shared(2_000_000, 20_000, 10_815) == "1.9073, 0.1764, 1849.2834, 20000, 10815"
    assert render.shared(123_000, 1230, 331, (100, 1)) == "0.1173, 0.3541, 3712.9909, 1230, 331"


@pytest.mark.parametrize(
    ("elapsed_ms", "waited_ms", "is_long"),
    [(10_000, 400, False), (10_000, 600, True), (600_000, 1900, False), (600_000, 2100, True)],
)
def test_the_last_wait_is_long_after_a_twentieth_of_the_run_or_two_seconds(elapsed_ms, waited_ms, is_long):
    assert ShareConsumersResult((), elapsed_ms, False, 0, None, Latencies(), waited_ms).has_long_wait is is_long


def test_json_matches_its_schema() -> None:
    result = ShareConsumersResult(
        (ShareConsumerResult("c-1", 3, 30, {}), ShareConsumerResult("c-2", 0, 0, {})), 12.5, True, 0, None, Latencies()
    )
    document = json_results.share_consumer_result(result, {"topic": "t"}, {"client.id": "c", "ssl.key.password": "x"})
    jsonschema.Draft202012Validator(SCHEMA).validate(json.loads(json.dumps(document)))
    assert (document["records"], document["client"]["ssl.key.password"]) == (3, "(hidden)")


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        ("--num-records 1", 'Missing required argument "[topic]"'),
        ("--topic t", "Exactly one of the following arguments is required: [messages], [num-records]"),
        ("--topic t --num-records 1 --threads 0", "--threads must be a number from 1 to 100."),
        ("--topic t --num-records 1 --reporting-interval 0", "Reporting interval must be greater than 0."),
    ],
)
def test_invalid_options_are_reported_before_connecting(line: str, complaint: str, tmp_path: Path) -> None:
    out, err, code = run(["share-consumer-perf-test", *line.split()], None, tmp_path)
    assert (out, err.splitlines()[0], code) == ("", complaint, 1)
