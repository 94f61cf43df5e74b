"""Makes the server's values frozen dataclasses, so that an assignment that mypy cannot see fails a test.

A production node does not freeze them, to start faster. Import this module before any module of the server.
"""

import sys
from dataclasses import dataclass

from kcli_protocol import values


def frozen_value_class(cls):
    """Return a frozen dataclass that pickles like the unfrozen class.

    Tests exchange instances with worker processes.
    """
    frozen = dataclass(cls, frozen=True, slots=True)
    del frozen.__getstate__
    frozen.__setstate__ = _restore_slots
    return frozen


def _restore_slots(instance, state):
    for name, value in state[1].items():
        object.__setattr__(instance, name, value)


assert not any(name.startswith("kcli_server.") for name in sys.modules), "the server has been imported already"
unfrozen_value_class = values.value_class
values.value_class = frozen_value_class
