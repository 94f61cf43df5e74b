"""Live mode while its broker restarts."""

from contextlib import closing

import pytest

from kcli.client.admin import connect
from kcli.client.connection import target
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.records.search import RecordSearch
from kcli.monitor.records.selection import LIVE, Selection
from tests.support.servers.broker import Broker
from tests.support.workloads.clients import create_topic, produce


@pytest.mark.long
def test_the_notice_of_an_outage_ends_with_the_outage(tmp_path):
    with Broker(tmp_path) as broker:
        topic = create_topic(broker.bootstrap)
        cluster = MonitoredCluster("x", target.connection(broker.bootstrap, None), (), connect)
        with closing(RecordSearch(cluster, Selection(topic, LIVE)).events()) as events:
            next(event for event in events if "records" in event)
            broker.kill()
            assert next(event for event in events if event["troubles"])["notices"] == []
            broker.launch()
            broker.wait_ready()
            next(event for event in events if not event["troubles"])
            produce(broker.bootstrap, topic, [b"new"])
            event = next(event for event in events if event["records"])
    assert (event["records"][0]["value"]["text"], event["troubles"]) == ("new", [])
