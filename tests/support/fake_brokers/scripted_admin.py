"""An admin client of scripted brokers."""

from collections.abc import Mapping
from uuid import UUID

from kcli.client import admin as admin_client
from kcli.client.connection import Connection
from kcli_protocol.messages import metadata
from tests.support.fake_brokers.hasty import Hasty
from tests.support.fake_brokers.scripted import ScriptedBroker

ID = UUID(int=258)
TEXT_ID = "AAAAAAAAAAAAAAAAAAABAg"


def admin(
    *brokers: ScriptedBroker, configs: Mapping[str, str] = {}, time: Hasty | None = None
) -> admin_client.KafkaAdmin:
    """Return an admin client for these brokers whose sleeps, such as retry backoffs, take no real time."""
    connection = Connection(tuple(broker.address for broker in brokers), configs)
    return admin_client.KafkaAdmin(connection, (time or Hasty()).ports)


def listed(*names: str) -> metadata.MetadataResponse:
    return metadata.MetadataResponse(
        topics=tuple(metadata.MetadataResponseTopic(name=name, topic_id=ID) for name in names)
    )
