"""The maintenance guides work from CI. `make kafka-releases` plays them on Apache Kafka."""

from pathlib import Path

import pytest

from tests.campaigns.maintenance_guides import BROKER_CONFIGS, GuidePlayer
from tests.support.servers.cluster import Cluster


@pytest.mark.long
@pytest.mark.timeout(900)
@pytest.mark.parametrize("keeps_home", [True, False], ids=["one home", "a new home for each line"])
def test_every_line_of_the_guides_can_be_repeated(keeps_home: bool, tmp_path: Path) -> None:
    with Cluster(tmp_path, brokers=4, controllers=1, properties=BROKER_CONFIGS) as cluster:
        GuidePlayer(cluster.brokers, tmp_path, keeps_home=keeps_home).play()
