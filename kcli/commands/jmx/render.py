"""Attributes of MBeans in the formats of Apache Kafka's JmxTool."""

from collections.abc import Mapping, Sequence

FORMATS = ("original", "properties", "csv", "tsv")
Beans = Sequence[Mapping[str, object]]  # the attributes of each, and its name


def attributes(beans: Beans, selected: Sequence[str] | None) -> dict[str, object]:
    """The values by `object:attribute`, sorted. `wanted` limits them to these attributes."""
    values = {
        f"{bean['name']}:{name}": value
        for bean in beans
        for name, value in bean.items()
        if name != "name" and (selected is None or name in selected)
    }
    return dict(sorted(values.items()))


def header(keys: Sequence[str]) -> str:
    """The first line of the original format."""
    return ",".join(f'"{key}"' for key in ("time", *keys)) + "\n"


def row(time: str, values: Mapping[str, object], report_format: str) -> str:
    """The values at one time."""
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
