"""A link of 500 kB/s and 80 ms, and a topic of 60 partitions. Nothing may cross the link twice."""

import pytest

from tests.campaigns.bad_links.site import NARROW_BYTES_PER_S, ROUND_TRIP_S, linked_site
from tests.support.servers.link import Link
from tests.support.thorough import IS_THOROUGH

pytestmark = [pytest.mark.long, pytest.mark.timeout(900)]

TOPIC_BYTES = 50_000_000 if IS_THOROUGH else 10_000_000
TRANSFER_BYTES = 50_000_000 if IS_THOROUGH else 2_500_000
OVERHEAD = 1.1  # for the protocol
KEYED = "--reader-property parse.key=true"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with linked_site(tmp_path_factory.mktemp("narrow"), Link(ROUND_TRIP_S, NARROW_BYTES_PER_S)) as site:
        site.write_lines("history", TOPIC_BYTES)
        site.output("topics create wide --partitions 60")
        site.output(f"produce wide {KEYED} < history")
        yield site


@pytest.mark.parametrize(
    ("line", "records"),
    [
        ("consume wide --from-beginning --max-messages 2", 2),
        ("console-consumer --topic wide --from-beginning --max-messages 2 --group reader", 2),
        ("consume wide --newest 5", 5),
    ],
)
def test_a_look_at_a_few_records_transfers_under_2_mb(site, line, records):
    traffic = site.link.watch()
    assert len(site.output(line, site.far).splitlines()) == records
    assert traffic.received_bytes < 2_000_000


def test_a_file_is_produced_and_consumed_with_the_defaults(site):
    values = site.write_lines("file", TRANSFER_BYTES)
    site.output("topics create copy --partitions 60")
    traffic = site.link.watch()
    site.output(f"produce copy {KEYED} < file", site.far)
    assert traffic.sent_bytes < OVERHEAD * TRANSFER_BYTES

    traffic = site.link.watch()
    assert sorted(site.output("consume copy --from-beginning --until latest", site.far).splitlines()) == values
    assert traffic.received_bytes < OVERHEAD * TRANSFER_BYTES


@pytest.mark.skipif(not IS_THOROUGH, reason="only a large topic makes a difference")
def test_the_performance_tests_finish_with_the_defaults(site):
    site.output("topics create load --partitions 60")
    records = TRANSFER_BYTES // 1000
    traffic = site.link.watch()
    produced = site.output(f"perf produce load --num-records {records} --record-size 1000 --yes", site.far)
    assert f"{records} records sent" in produced
    assert f", {records}, " in site.output(f"consumer-perf-test --topic load --num-records {records}", site.far)
    assert max(traffic.sent_bytes, traffic.received_bytes) < OVERHEAD * TRANSFER_BYTES
