"""The replicas and disks of each broker."""

from kcli.brokers.plan.broker_status import BrokerStatus, broker_statuses
from kcli.client.model import Broker, Partition, Topic
from kcli.client.model.moves import LogDirectory

BROKERS = [Broker(1, "host", 9092)]


def test_the_disk_usage_is_that_of_the_fullest_volume():
    directories = [LogDirectory("/a", 0, (), 100, 75), LogDirectory("/b", 0, (), 1000, 250), LogDirectory("/c", 0, ())]
    assert broker_statuses(BROKERS, [], {1: directories}) == {1: BrokerStatus(0, 0, False, 0, 0.75, ())}


def test_a_volume_without_a_capacity_has_no_disk_usage():
    assert broker_statuses(BROKERS, [], {1: [LogDirectory("/a", 0, (), 0, 0)]})[1].disk_usage is None


def test_replicas_that_the_cluster_does_not_report_are_unknown():
    topics = [Topic("orders", "id", (Partition(0, 1, (), ()),))]
    assert broker_statuses(BROKERS, topics, {}) == {1: BrokerStatus(leaders=1)}
