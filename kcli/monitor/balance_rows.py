"""The load of each broker as the page shows it: the picture of the preview of `kcli reassign balance`."""

from collections import Counter
from collections.abc import Mapping

from kcli.doctor.model import Snapshot
from kcli.doctor.plan.layout import are_sizes_known, replica_layout
from kcli.monitor.json_output import Row


def balance_rows(snapshot: Snapshot) -> list[Row]:
    """A row for each live broker. `bars` has the length of each bar, from 0 to 1; what is unknown is None."""
    layout = replica_layout(snapshot)
    sizes, rates, leaders = Counter[int](), Counter[int](), Counter[int]()
    for key, replicas in layout.partitions.items():
        leaders.update(replicas[:1])
        for broker in replicas:
            sizes[broker] += layout.sizes.get(key, 0)
            rates[broker] += layout.rates.get(key, 0)
    has_capacities = all(broker in layout.disks and layout.disks[broker].capacity for broker in layout.brokers)
    fullness = {
        broker: sizes[broker] / (layout.disks[broker].capacity if has_capacities else 1) for broker in layout.brokers
    }
    return [
        {
            "id": broker,
            "cordoned": broker in layout.cordoned,
            "diskBytes": sizes[broker] if are_sizes_known(snapshot) else None,
            "bytesInPerSecond": rates[broker] if layout.rates else None,
            "leaders": leaders[broker],
            "bars": {
                "diskBytes": _bar(fullness, broker),
                "bytesInPerSecond": _bar(rates, broker),
                "leaders": _bar(leaders, broker),
            },
        }
        for broker in sorted(layout.brokers)
    ]


def _bar(values: Mapping[int, float], broker: int) -> float:
    return values[broker] / max(values.values()) if values[broker] else 0.0
