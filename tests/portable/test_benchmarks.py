"""Benchmarks with several processes."""

from kcli_protocol import kernels
from tests.portable.installed import TIMEOUT_S

LONG_RUN = "--producers 2 --throughput 100 --duration 10m --reporting-interval 1000"


def test_several_consumers_read_the_records_of_several_producers(kcli, name):
    kcli(f"topics create {name} --partitions 2 --replication-factor 1")
    assert kcli.json(f"perf produce {name} --producers 2 --num-records 101 --keys 9")["records"] == 101
    assert kcli.json(f"perf consume {name} --consumers 2")["records"] == 101


def test_perf_max_finds_a_rate(kcli, topic):
    result = kcli.json(f"perf max --topic {topic} --p99 20s --max-rate 100 --step-duration 40ms --duration 40ms")
    assert result["steps"][-1]["outcome"] == "met"


def test_producers_end_with_a_killed_parent(kcli, topic):
    with kcli.start(f"perf produce {topic} {LONG_RUN}") as process:
        assert b"records sent" in process.stdout.readline()
        process.kill()
        # They share the parent's output, which ends only when they have ended.
        messages = process.communicate(timeout=TIMEOUT_S)[1].decode().splitlines()
    warning = [f"Warning: {kernels.INTERPRETED} That may limit the results.", kernels.HOW_TO_COMPILE]
    assert messages == ([] if kernels.are_compiled() else warning)
