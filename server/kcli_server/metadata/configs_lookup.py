"""The current value of configs, from the metadata and from a node's own file.

Source: KIP-226 (dynamic broker configs), KIP-966 (the cluster's min.insync.replicas).
"""

from collections.abc import Mapping

from kcli_server.metadata.image import Image
from kcli_server.model.configs.broker import BROKER
from kcli_server.model.configs.definition import ResourceType, Value, parse
from kcli_server.model.configs.dynamic import applicable
from kcli_server.model.configs.effective import BrokerConfig, topic_default
from kcli_server.model.configs.topic import TOPIC

StaticConfigs = Mapping[str, str]  # a node's properties file, by name; see NodeConfig.static


def broker_configs(image: Image, static: StaticConfigs, broker_id: int | None = None) -> BrokerConfig:
    """Return one broker's layered configs or, without `broker_id`, the layers that all brokers share.

    Dynamic configs that brokers cannot apply are left out: controllers of other versions may have stored some.
    """
    own = {} if broker_id is None else image.config(ResourceType.BROKER, str(broker_id))
    cluster = image.config(ResourceType.BROKER, "")
    return BrokerConfig(static, applicable(cluster, one_broker=False), applicable(own, one_broker=True))


def topic_config(image: Image, static: StaticConfigs, topic: str, name: str) -> Value:
    """Return a topic config's value: the topic's override, or the default on the node with these static configs."""
    text = image.config(ResourceType.TOPIC, topic).get(name)
    if text is not None:
        return parse(TOPIC[name], text)
    return topic_config_default(image, static, name)


def topic_config_default(image: Image, static: StaticConfigs, name: str) -> Value:
    """The value of a config for topics that do not set it."""
    return _topic_defaults.get(image, static, name)


class _TopicDefaults:
    """A cache of topic config defaults, which are often needed for thousands of topics in a row."""

    def __init__(self) -> None:
        self._static: StaticConfigs = {}
        self._dynamic: tuple[Mapping[str, str], ...] = ()
        self._values: dict[str, Value] = {}

    def get(self, image: Image, static: StaticConfigs, name: str) -> Value:
        node_id = static.get("node.id")
        dynamic = (image.config(ResourceType.BROKER, ""), image.config(ResourceType.BROKER, node_id or ""))
        if static is not self._static or dynamic != self._dynamic:
            self._static, self._dynamic, self._values = static, dynamic, {}
        if name not in self._values:
            configs = broker_configs(image, static, None if node_id is None else int(node_id))
            self._values[name] = topic_default(name, configs)
        return self._values[name]


_topic_defaults = _TopicDefaults()


def group_bounds(broker: BrokerConfig) -> dict[str, int]:
    """Return the group.*.min.* and group.*.max.* broker configs, which limit the values of group configs."""
    names = (name for name in BROKER if name.startswith("group.") and (".min." in name or ".max." in name))
    values = {name: broker.value(name) for name in names}
    return {name: value for name, value in values.items() if isinstance(value, int)}
