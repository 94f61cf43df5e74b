"""The output of kafka-broker-api-versions.sh and kafka-cluster.sh api-versions."""

from collections.abc import Mapping, Sequence

from kcli.brokers.api_versions.apis import Support
from kcli.client.model import Broker
from kcli.errors import Failure


def broker(broker: Broker, supports: Sequence[Support]) -> str:
    rows = ",\n".join(f"\t{support.name or 'UNKNOWN'}({support.key}): {_versions(support)}" for support in supports)
    return f"{_heading(broker)} -> (\n{rows}\n)\n"


def unreachable(broker: Broker, failure: Failure) -> str:
    return f"{_heading(broker)} -> ERROR: {failure.message}\n"


def _heading(broker: Broker) -> str:
    fenced = str(broker.fenced).lower()
    return f"{broker.host}:{broker.port} (id: {broker.id} rack: {broker.rack or 'null'} isFenced: {fenced})"


def _versions(support: Support) -> str:
    if support.offered is None:
        return "UNSUPPORTED"
    oldest, newest = support.offered
    versions = str(oldest) if oldest == newest else f"{oldest} to {newest}"
    if support.name is None:
        return versions
    usable = f"unusable: {support.why_not}" if support.usable is None else f"usable: {support.usable}"
    return f"{versions} [{usable}]"


def data(supported: Mapping[Broker, Sequence[Support]], failed: Mapping[Broker, Failure]) -> dict[str, object]:
    """Return the nodes' API versions and failures as data for --output json."""
    return {
        "brokers": [
            _address(broker) | {"apis": list(map(_support, supports))} for broker, supports in supported.items()
        ],
        "failed": [_address(broker) | {"message": failure.message} for broker, failure in failed.items()],
    }


def _address(broker: Broker) -> dict[str, object]:
    return {"broker": broker.id, "host": broker.host, "port": broker.port, "rack": broker.rack}


def _support(support: Support) -> dict[str, object]:
    oldest, newest = support.offered or (None, None)
    return {"key": support.key, "name": support.name, "oldest": oldest, "newest": newest, "usable": support.usable}
