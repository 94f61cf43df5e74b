"""DynamicBrokerConfig: this broker's current configs, which may change while it runs.

Most code reads a config when it needs it. The log directories and the log cleaner keep values, so changes are applied
here. Source: KIP-226.
"""

import logging
from collections.abc import Mapping

from kcli_server.config import NodeConfig
from kcli_server.log.log_cleaner import CleanerLimits
from kcli_server.log.log_manager import LogManager
from kcli_server.metadata.configs_lookup import broker_configs
from kcli_server.metadata.image import Image, Resource
from kcli_server.model.configs.broker import DYNAMIC
from kcli_server.model.configs.definition import ResourceType
from kcli_server.model.configs.dynamic import rejection
from kcli_server.model.configs.effective import BrokerConfig, log_defaults, overridden
from kcli_server.model.log_configs import LogConfig

logger = logging.getLogger(__name__)


class DynamicBrokerConfig:
    def __init__(self, config: NodeConfig, logs: LogManager) -> None:
        self._config = config
        self._logs = logs
        self._static = dict(config.static)
        self._configs = config.configs
        self._log_defaults = log_defaults(self._configs)
        # Those of the image that `_configs` is from.
        self._image_configs: Mapping[Resource, Mapping[str, str]] | None = None
        self._ineffective: dict[str, str] = {}  # warnings about configs without effect, by name

    def current(self, image: Image) -> BrokerConfig:
        """Return the broker's effective configs.

        Static configs are overridden by cluster-wide and then per-broker dynamic configs.
        """
        if image.configs is not self._image_configs:
            self._image_configs = image.configs
            configs = broker_configs(image, self._static, self._config.node_id)
            if configs != self._configs:
                self._log_defaults = log_defaults(configs)
                self._configs = configs
        return self._configs

    def set_static(self, name: str, value: str) -> None:
        """Replace a static config by the value that the node chose, such as the port instead of 0."""
        self._static[name] = value
        self._image_configs = None

    def log_configs(self, image: Image, topic: str) -> LogConfig:
        """Return the configs of a topic's logs. Topics without overrides share one object."""
        self.current(image)
        overrides = image.configs.get(Resource(ResourceType.TOPIC, topic))
        return self._log_defaults if overrides is None else overridden(self._log_defaults, overrides)

    def apply(self, image: Image) -> None:
        """Apply the configs to the log directories, and warn about dynamic configs without effect."""
        configs = self.current(image)
        cordoned = configs.value("cordoned.log.dirs")
        self._logs.cordon(cordoned if isinstance(cordoned, tuple) else ())
        self._logs.compaction = _compaction(configs)
        self._warn_about_ineffective(image)

    def _warn_about_ineffective(self, image: Image) -> None:
        warnings = {}
        for name, one_broker in (("", False), (str(self._config.node_id), True)):
            for key, text in image.config(ResourceType.BROKER, name).items():
                config = DYNAMIC.get(key)
                reason = rejection({key: text}, one_broker=one_broker)
                if reason is None and config is not None and not config.honoured:
                    reason = config.doc
                if reason is not None:
                    warnings[key] = f"the dynamic config {key} has no effect here: {reason}"
        for key, warning in warnings.items():
            if self._ineffective.get(key) != warning:
                logger.warning("%s", warning)
        self._ineffective = warnings


def _compaction(config: BrokerConfig) -> CleanerLimits:
    enabled = config.value("log.cleaner.enable")
    threads = config.value("log.cleaner.threads")
    buffer_bytes = config.value("log.cleaner.dedupe.buffer.size")
    rate = config.value("log.cleaner.io.max.bytes.per.second")
    backoff_ms = config.value("log.cleaner.backoff.ms")
    assert isinstance(threads, int)
    assert isinstance(buffer_bytes, int)
    assert isinstance(rate, float)
    assert isinstance(backoff_ms, int)
    return CleanerLimits(threads if enabled else 0, buffer_bytes, rate, backoff_ms)
