"""Attributes of MBeans in the formats of Apache Kafka's JmxTool."""

from collections.abc import Mapping, Sequence

FORMATS = ("original", "properties", "csv", "tsv")
Beans = Sequence[Mapping[str, object]]  # each MBean's attributes, and its name


def attributes(beans: Beans, selected: Sequence[str] | None) -> dict[str, object]:
    """Return the MBeans' values, keyed and sorted by `object:attribute`. `selected` limits the attributes."""
    values = {
        f"{bean['name']}:{name}": value
        for bean in beans
        for name, value in bean.items()
        if name != "name" and (selected is None or name in selected)
    }
    return dict(sorted(values.items()))


def header(keys: Sequence[str]) -> str:
    """Return the header line of JmxTool's `original` report format."""
    return ",".join(f'"{key}"' for key in ("time", *keys)) + "\n"


def row(time: str, values: Mapping[str, object], report_format: str) -> str:
    """Format one timestamped sample of attribute values in `report_format`."""
    cells = {"time": time, **{key: _java(value) for key, value in values.items()}}
    if report_format == "properties":
        return "".join(f"{key}={value}\n" for key, value in cells.items())
    if report_format == "csv":
        return "".join(f'{key},"{value}"\n' for key, value in cells.items())
    if report_format == "tsv":
        return "".join(f"{key}\t{value}\n" for key, value in cells.items())
    return ",".join(cells.values()) + "\n"


def _java(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)
