"""Functions for declaring configs, one per type. Arguments: name, default, validator, description, marks.

integer("num.partitions", 1, AT_LEAST_1, "Partitions of a topic that names no count.", HONOURED)
"""

from collections.abc import Callable
from enum import Enum

from kcli_server.model.configs.definition import ConfigDefinition, Mode, Type, Validator, Value, _Missing

Synonyms = str | tuple[tuple[str, int], ...]


class Mark(Enum):
    """A flag in the declaration of a config.

    It sets the importance (default: medium) or the dynamic update mode, or marks the config as implemented by this
    broker, or as internal.
    """

    LOW = "low"
    HIGH = "high"
    CLUSTER = Mode.CLUSTER_WIDE
    PER_BROKER = Mode.PER_BROKER
    HONOURED = "honoured"
    INTERNAL = "internal"


LOW, HIGH, CLUSTER, PER_BROKER, HONOURED, INTERNAL = Mark
NO_RULE = None


def _declarer(type_: Type) -> Callable[..., ConfigDefinition]:
    def declare(
        name: str,
        default: Value | _Missing,
        valid: Validator | None,
        doc: str,
        *marks: Mark,
        like: Synonyms = (),
    ) -> ConfigDefinition:
        importance = next((mark.value for mark in marks if mark in (LOW, HIGH)), "medium")
        mode = next((mark.value for mark in marks if mark in (CLUSTER, PER_BROKER)), Mode.READ_ONLY)
        synonyms = ((like, 1),) if isinstance(like, str) else like
        return ConfigDefinition(
            name, type_, default, doc, valid, importance, mode, HONOURED in marks, synonyms, INTERNAL in marks
        )

    return declare


boolean = _declarer(Type.BOOLEAN)
text = _declarer(Type.STRING)
integer = _declarer(Type.INT)
short = _declarer(Type.SHORT)
long = _declarer(Type.LONG)
double = _declarer(Type.DOUBLE)
words = _declarer(Type.LIST)
java_class = _declarer(Type.CLASS)
password = _declarer(Type.PASSWORD)
