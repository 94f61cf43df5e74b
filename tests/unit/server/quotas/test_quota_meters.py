import pytest

from kcli_server.quotas.quota_keys import CLIENT_ID, IP, USER
from kcli_server.quotas.quota_limits import QuotaLimits
from kcli_server.quotas.quota_meters import MIN_CLEANUP_SIZE, QuotaMeters
from kcli_server.quotas.rates import Windows

WINDOWS = Windows(11, 1000)
ANYBODY, ANYTHING = (USER, None), (CLIENT_ID, None)


def meters(entity=(ANYBODY,), **values):
    meters = QuotaMeters(WINDOWS, WINDOWS)
    meters.set_limits(QuotaLimits([(entity, values)]))
    return meters


def test_clients_without_a_quota_are_not_measured():
    assert QuotaMeters(WINDOWS, WINDOWS).client_meter("ann", "batch") is None
    assert meters((ANYTHING,), producer_byte_rate=5.0).client_meter("ann", "") is None


def test_all_clients_of_a_user_share_the_quota_of_the_user():
    quota_meters = meters(producer_byte_rate=100.0)
    assert quota_meters.client_meter("ann", "one").record_produced(900, 0) == 0
    assert quota_meters.client_meter("ann", "two").record_produced(200, 0) == 1000
    assert quota_meters.client_meter("bob", "one").record_produced(900, 0) == 0


def test_a_changed_quota_applies_to_usage_recorded_earlier():
    quota_meters = meters(producer_byte_rate=100.0)
    assert quota_meters.client_meter("ann", "one").record_produced(1000, 0) == 0
    quota_meters.set_limits(QuotaLimits([((ANYBODY,), {"producer_byte_rate": 50.0})]))
    assert quota_meters.client_meter("ann", "one").record_produced(0, 0) == 10_000


def test_forget_usage_resets_the_recorded_quota_usage():
    quota_meters = meters(producer_byte_rate=100.0)
    assert quota_meters.client_meter("ann", "one").record_produced(1100, 0) == 1000
    quota_meters.forget_usage()
    assert quota_meters.client_meter("ann", "one").record_produced(900, 0) == 0


def test_a_throttled_fetch_does_not_count_against_the_quota():
    meter = meters(consumer_byte_rate=100.0).client_meter("ann", "one")
    assert meter.max_fetch_bytes == 1000
    assert meter.record_fetched(900, 0) == 0
    assert meter.record_fetched(200, 0) == 1000
    assert meter.record_fetched(100, 0) == 0


def test_clients_are_throttled_only_by_quota_types_that_apply_to_them():
    meter = meters(request_percentage=10.0).client_meter("ann", "one")
    assert (
        meter.record_produced(10**9, 0),
        meter.record_fetched(10**9, 0),
        meter.record_mutations(10**6, 0, strict=True),
    ) == (0, 0, 0)
    assert meter.max_fetch_bytes == 2**31 - 1


def test_the_throttle_time_for_request_time_is_at_most_one_window():
    meter = meters(request_percentage=10.0).client_meter("ann", "one")
    assert meter.record_processing_time(0.9, 0) == 0  # 10% of ten seconds allows one second
    assert meter.record_processing_time(0.15, 0) == 500
    assert meter.record_processing_time(30, 0) == 1000


def test_controller_mutations_are_rejected_once_the_quota_is_exceeded():
    meter = meters(controller_mutation_rate=1.0).client_meter("ann", "one")
    assert meter.record_mutations(10, 0, strict=True) == 0
    assert meter.record_mutations(6, 0, strict=True) == 0
    assert meter.record_mutations(1, 0, strict=True) == 5000
    assert meter.record_mutations(1, 5000, strict=True) == 0


def test_old_clients_over_mutation_quota_are_throttled_not_rejected():
    meter = meters(controller_mutation_rate=1.0).client_meter("ann", "one")
    assert meter.record_mutations(16, 0, strict=False) == 5000
    assert meter.record_mutations(1, 0, strict=False) == 6000


def test_rejected_connections_do_not_count_towards_the_connection_rate():
    quota_meters = meters(((IP, "10.0.0.1"),), connection_creation_rate=1.0)
    assert [quota_meters.record_connection("10.0.0.1", 0) for _ in range(12)] == [0] * 10 + [1000, 1000]
    assert quota_meters.record_connection("10.0.0.2", 0) == 0
    assert quota_meters.record_connection("10.0.0.1", 11_000) == 0


@pytest.mark.parametrize("key", ["producer_byte_rate", "controller_mutation_rate"])
def test_quota_meters_of_idle_client_ids_are_cleaned_up(key):
    quota_meters = meters((ANYTHING,), **{key: 1.0})
    for number in range(5 * MIN_CLEANUP_SIZE):
        meter = quota_meters.client_meter("ann", f"client-{number}")
        meter.record_produced(1, 10 * number)
        meter.record_mutations(1, 10 * number, strict=True)
    # The clients of the last 11 s still count.
    assert len(quota_meters._rates) + len(quota_meters._buckets) <= 2 * 1100
