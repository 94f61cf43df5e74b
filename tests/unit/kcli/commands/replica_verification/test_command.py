"""kcli replica-verification on replicas that differ."""

import pytest

from kcli.client.model.replicas import ReplicaData
from tests.support.fake_admin.world import Script, run
from tests.support.fake_brokers.readers import batch


@pytest.mark.parametrize("policy", ["delete", "compact", "compact,delete"])
def test_differences_in_a_compacted_topic_are_explained_once(policy, tmp_path):
    script = Script(tmp_path)
    script(f"broker 1 2\ntopic kv 1:12:12 2:21:21\nset kv cleanup.policy={policy}")
    script.world._read_replicas = lambda broker, offsets, **_: dict.fromkeys(
        offsets, ReplicaData(1, batch([b"%d" % broker]))
    )
    out, err, code = run(["replica-verification", "--once"], script.world, tmp_path)
    assert (out.count("has unmatched checksum"), code) == (2, 1)
    assert err.count("Topic kv is compacted") == ("compact" in policy)
