"""The versions of requests that a broker and Apache Kafka's clients have in common."""

from collections.abc import Iterator, Mapping

from kcli.brokers.api_versions.apis import APIS, Support

TOO_NEW, TOO_OLD = "node too new", "node too old"


def supports(broker_versions: Mapping[int, tuple[int, int]]) -> Iterator[Support]:
    """Yield the version support of each API that the broker or Kafka's clients know, ordered by API key."""
    for key in sorted(broker_versions.keys() | {key for key, api in APIS.items() if api.of_clients}):
        api, versions = APIS.get(key), broker_versions.get(key)
        if api is None or versions is None:
            yield Support(key, api.name if api else None, versions)
        elif api.newest < versions[0]:
            yield Support(key, api.name, versions, why_not=TOO_NEW)
        elif versions[1] < api.oldest:
            yield Support(key, api.name, versions, why_not=TOO_OLD)
        else:
            yield Support(key, api.name, versions, min(api.newest, versions[1]))
