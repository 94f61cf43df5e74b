"""The configs and releases that Apache Kafka defines, for manifests."""

from functools import cache

from kcli.manifests.model import BROKERS, GROUPS, TOPICS, Catalog
from kcli_protocol.errors import Rejected
from kcli_server.model.features import LEVELS
from kcli_server.model.settings import definition
from kcli_server.model.settings.broker import DYNAMIC
from kcli_server.model.settings.group import GROUP
from kcli_server.model.settings.topic import TOPIC

TABLES = {TOPICS: TOPIC, GROUPS: GROUP, BROKERS: DYNAMIC}


@cache
def catalog() -> Catalog:
    types = {
        section: {name: setting.type.name.lower() for name, setting in table.items()}
        for section, table in TABLES.items()
    }
    return Catalog(types, _refusal, LEVELS)


@cache
def _refusal(section: str, name: str, value: str) -> str | None:
    try:
        definition.parse(TABLES[section][name], value)
    except Rejected as error:
        return error.message or error.code.name
    return None
