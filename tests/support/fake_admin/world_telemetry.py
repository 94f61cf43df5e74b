"""The client metrics that the brokers in memory have received.

pushes 2 shop-1 requests.total{node=1}=5 latency=0.25       client shop-1 has sent this to broker 2
pushes 2 shop-1 last requests.total{node=1}=6               ... and has ended
pushes 2 shop-1 hex:0b0b                                    ... or has sent these bytes, which are no metrics
tells 3                                                     broker 3 keeps such metrics, too, and has none
"""

import re
import struct

from kcli.client.model.telemetry import ClientTelemetry

METRIC = re.compile(r"(?P<name>[^={]+)(?:\{(?P<key>\w+)=(?P<tag>\w+)\})?=(?P<value>.+)")


class TelemetryWorld:
    def __init__(self) -> None:
        self.pushes: dict[int, list[ClientTelemetry]] = {}

    def read_telemetry(self, brokers):
        return {broker: tuple(self.pushes[broker]) if broker in self.pushes else None for broker in brokers}


class TelemetryScript:
    world: TelemetryWorld

    def _tells(self, broker: str) -> None:
        self.world.pushes.setdefault(int(broker), [])

    def _pushes(self, broker: str, client: str, *words: str) -> None:
        entry = self.world.pushes.setdefault(int(broker), [])
        last = words[0] == "last"
        if words[last].startswith("hex:"):
            data = bytes.fromhex(words[last].removeprefix("hex:"))
        else:
            data = field(1, field(2, b"".join(map(metric, words[last:]))))
        entry.append(ClientTelemetry(len(entry), f"id-{client}", client, "java 4.3.1", "10.0.0.7:4711", last, 0, data))


def metric(text: str) -> bytes:
    match = METRIC.fullmatch(text)
    assert match, text
    is_integer = match["value"].isdigit()
    number = struct.pack("<q", int(match["value"])) if is_integer else struct.pack("<d", float(match["value"]))
    tag = field(7, field(1, match["key"].encode()) + field(2, field(1, match["tag"].encode()))) if match["key"] else b""
    point = tag + (b"\x31" if is_integer else b"\x21") + number
    return field(2, field(1, match["name"].encode()) + field(7 if is_integer else 5, field(1, point)))


def field(number: int, value: bytes) -> bytes:
    """Encode a length-delimited protobuf field of less than 16 KiB."""
    return bytes((number << 3 | 2, len(value) & 0x7F | 0x80, len(value) >> 7)) + value
