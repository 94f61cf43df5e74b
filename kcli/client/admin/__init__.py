"""The Admin interface of commands, and its implementation over the Kafka protocol.

The implementation is imported when it is first used: many commands declare a connection and never open one.
"""

from typing import TYPE_CHECKING

from kcli.client.admin.admin_interface import PAGE, Admin

if TYPE_CHECKING:
    from kcli.client.admin.kafka_admin import KafkaAdmin, connect
else:

    def __getattr__(name):
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from kcli.client.admin import kafka_admin

        return getattr(kafka_admin, name)


__all__ = ["PAGE", "Admin", "KafkaAdmin", "connect"]
