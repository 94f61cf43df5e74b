"""The API versions of the brokers in memory.

speaks 1 1:4:18 3:0:13       a broker supports only these APIs, as key:oldest:newest
"""

from collections.abc import Mapping

from kcli.client.model import Broker
from kcli.errors import Unreachable
from kcli_protocol.api_keys import ApiKey
from tests.support.fake_admin.results import result_of_each

SPOKEN = {ApiKey.FETCH: (4, 18), ApiKey.METADATA: (0, 13), ApiKey.API_VERSIONS: (0, 4)}


class VersionsWorld:
    brokers: dict[int, Broker]
    mute: set[int]

    def __init__(self) -> None:
        self.spoken: dict[int, dict[int, tuple[int, int]]] = {}

    def _called(self, method: str) -> None:
        raise NotImplementedError

    def api_versions(self, nodes):
        return result_of_each(nodes, self._api_versions)

    def _api_versions(self, broker: int) -> Mapping[int, tuple[int, int]]:
        self._called("api_versions")
        if broker in self.mute or broker not in self.brokers:
            raise Unreachable(f"The broker at host{broker}:9092 did not answer ApiVersions within 30 s")
        return self.spoken.get(broker, SPOKEN)


class VersionsScript:
    world: VersionsWorld

    def _speaks(self, broker: str, *specs: str) -> None:
        versions = (tuple(map(int, spec.split(":"))) for spec in specs)
        self.world.spoken[int(broker)] = {key: (oldest, newest) for key, oldest, newest in versions}
