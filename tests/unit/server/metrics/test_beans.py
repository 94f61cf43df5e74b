"""MBeans have the names, tags and attributes that Apache Kafka registers. Those that Kafka lacks are under `kcli`."""

import json
from pathlib import Path

PROPERTIES = ("type", "name")
PERCENTILES = ("75thPercentile", "95thPercentile", "98thPercentile", "999thPercentile")  # not in kafka_beans.txt


def shape(name: str, attribute: str) -> str:
    """Return an MBean's name without its tag values, followed by an attribute."""
    domain, _, properties = name.partition(":")
    parts = [part.partition("=") for part in properties.split(",")]
    pairs = [f"{key}={value if key in PROPERTIES else ''}" for key, _, value in parts]
    return f"{domain}:{','.join(pairs)}:{attribute}"


def test_mbeans_have_kafkas_names(beans: str) -> None:
    record = (Path(__file__).parent / "kafka_beans.txt").read_text().splitlines()
    shapes = {
        shape(bean["name"], attribute)
        for bean in json.loads(beans)["beans"]
        for attribute in bean
        if attribute not in ("name", *PERCENTILES)
    }
    ours = {name for name in shapes if not name.startswith("kcli:")}
    assert len(ours) > 90
    assert ours <= {*record}
