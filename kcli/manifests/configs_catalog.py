"""The configs and releases that Apache Kafka defines, for manifests."""

from functools import cache

from kcli.manifests.model import BROKERS, GROUPS, TOPICS, Catalog
from kcli_protocol.errors import Rejected
from kcli_server.model.configs import definition
from kcli_server.model.configs.broker import DYNAMIC
from kcli_server.model.configs.group import GROUP
from kcli_server.model.configs.topic import TOPIC
from kcli_server.model.features import LEVELS

TABLES = {TOPICS: TOPIC, GROUPS: GROUP, BROKERS: DYNAMIC}


@cache
def catalog() -> Catalog:
    types = {
        section: {name: config.type.name.lower() for name, config in table.items()} for section, table in TABLES.items()
    }
    return Catalog(types, _rejection, LEVELS)


@cache
def _rejection(section: str, name: str, value: str) -> str | None:
    try:
        definition.parse(TABLES[section][name], value)
    except Rejected as error:
        return error.message or error.code.name
    return None
