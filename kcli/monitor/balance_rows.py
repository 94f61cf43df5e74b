"""The load of each broker for the monitor's page, as in the preview of `kcli reassign balance`."""

from collections import defaultdict
from collections.abc import Mapping

from kcli.doctor.model import Snapshot
from kcli.doctor.plan.layout import are_sizes_known, replica_layout
from kcli.monitor.json_output import Row
from kcli.monitor.rates import total
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.planner.comparison import broker_weights


def balance_rows(snapshot: Snapshot) -> list[Row]:
    """Return each live broker's disk usage, bytes in and leader count as a row for the web page.

    `bars` has the same values scaled from 0 to 1 for a bar chart. Unknown values are None.
    """
    layout = replica_layout(snapshot)
    weights = broker_weights(layout)
    capacities = {broker: disk.capacity for broker, disk in layout.disks.items() if disk.capacity}
    if capacities.keys() != weights.keys():
        capacities = dict.fromkeys(weights, 1)
    traffic = _traffic(layout, snapshot.reachable)
    bars = {
        "diskBytes": _bars({broker: (weight.size or 0) / capacities[broker] for broker, weight in weights.items()}),
        "bytesInPerSecond": _bars({broker: rate or 0 for broker, rate in traffic.items()}),
        "leaders": _bars({broker: weight.leaders for broker, weight in weights.items()}),
    }
    return [
        {
            "id": broker,
            "cordoned": broker in layout.cordoned,
            "diskBytes": weight.size if are_sizes_known(snapshot) else None,
            "bytesInPerSecond": traffic[broker],
            "leaders": weight.leaders,
            "bars": {field: lengths[broker] for field, lengths in bars.items()},
        }
        for broker, weight in sorted(weights.items())
    ]


def _traffic(layout: ReplicaLayout, reachable: frozenset[int]) -> dict[int, float | None]:
    """Return each broker's bytes in; None if it does not respond, or if only its idle partitions are known."""
    rates = defaultdict[int, list[int | None]](list)
    for partition, replicas in layout.partitions.items():
        for broker in replicas:
            rates[broker].append(layout.rates.get(partition))
    return {broker: total(rates[broker] or [0]) if broker in reachable else None for broker in layout.brokers}


def _bars(values: Mapping[int, float]) -> dict[int, float]:
    highest = max(values.values(), default=0) or 1
    return {broker: value / highest for broker, value in values.items()}
