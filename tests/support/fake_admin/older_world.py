"""An in-memory cluster with the gaps of several older releases of Apache Kafka."""

from kcli.client.model import ConfigEntry
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import World

REMOVED_CONFIG = "log.message.timestamp.difference.max.ms"
NEWER_CONFIG = "log.message.timestamp.after.max.ms"
COMMON_CONFIG = "log.cleaner.backoff.ms"
# Broker 2 has been upgraded.
KNOWN_CONFIGS = {"1": (COMMON_CONFIG, REMOVED_CONFIG), "2": (COMMON_CONFIG, NEWER_CONFIG)}


class OlderWorld(World):
    def list_groups(self, missing=None):
        return tuple(group._replace(state="Unknown") for group in super().list_groups(missing))

    def is_connected_to_brokers(self):
        """These brokers list themselves if they are asked for the controllers."""
        return True

    def list_transactions(self, *arguments, **filters):
        raise BrokerError(ErrorCode.UNSUPPORTED_VERSION, "The broker does not support ListTransactions")

    def describe_user_scram_credentials(self, users=None):
        raise BrokerError(ErrorCode.UNSUPPORTED_VERSION, "The broker does not support DescribeUserScramCredentials")

    def describe_client_quotas(self, entity_filter):
        if "ip" in entity_filter:
            raise BrokerError(ErrorCode.UNSUPPORTED_VERSION, "Custom entity type 'ip' not supported")
        return super().describe_client_quotas(entity_filter)

    def _of_broker(self, name):
        """As Apache Kafka does, hide the value of a config whose type is unknown."""
        configs = {key: ConfigEntry(key, "1", "DEFAULT_CONFIG") for key in KNOWN_CONFIGS.get(name, ())}
        for config in super()._of_broker(name):
            is_known = config.name in KNOWN_CONFIGS[name or "1"]
            configs[config.name] = config if is_known else config._replace(value=None, sensitive=True)
        return tuple(configs.values())
