"""Warnings about broker configs that have no effect. Brokers accept any name, since a plugin may use it."""

from collections.abc import Collection

from kcli import server_files
from kcli.brokers import releases
from kcli.brokers.reported_configs import reported_configs
from kcli.changes.optional_reads import Unknown, if_available
from kcli.client.admin import new_configs
from kcli.commands.configs import plan
from kcli.commands.configs.resources import Configs
from kcli.printing import print_message


def warn_before_change(configs: Configs, names: Collection[str]) -> None:
    """Warn about the names that neither Kafka 4.4 nor the broker knows, and about those that need Kafka 4.4."""
    admin = configs.admin
    names = [name for name in names if not plan.is_of_provider(name)]
    hints = {name: hint for name in names if (hint := server_files.name_for_brokers(name))}
    reported = if_available(admin, lambda: reported_configs(admin, [*hints], configs.resource.name)) if hints else {}
    for name in names:
        if name in hints and (isinstance(reported, Unknown) or name not in reported):
            _warn(name, hints[name])
        elif name in new_configs.OF_BROKERS and releases.is_before_4_4(admin):
            _warn(name, new_configs.NEEDED_RELEASE)


def warn_after_change(configs: Configs, names: Collection[str]) -> None:
    """Warn about the configs of later releases, which a broker stores and then reports as sensitive."""
    for name in plan.secret(configs.configs, names):
        # Throttle rates are not in this table. They work before Kafka 2.5.1, although those brokers hide them.
        is_plain = name in server_files.broker_configs() and server_files.is_plain_config(name)
        if is_plain and name not in new_configs.OF_BROKERS and not plan.is_of_provider(name):
            _warn(name, "It may need a newer release of Apache Kafka.")


def _warn(name: str, advice: str) -> None:
    print_message(f"The brokers do not recognize the config {name}, so it has no effect. {advice}")
