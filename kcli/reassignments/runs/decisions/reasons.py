"""Why a partition of a plan is not moving. Decisions compare these values, and `render_runs` words them."""

from enum import Enum, auto


class Reason(Enum):
    TOPIC_DELETED = auto()
    TOPIC_REPLACED = auto()
    NO_SUCH_PARTITION = auto()
    MOVE_VANISHED = auto()
    MOVED_BY_OTHERS = auto()
    ONLY_ORDER_LEFT = auto()
    MOVE_HAD_ENDED = auto()


# A string is only shown, never compared. It has details such as a broker's error message, or the name of a full disk.
Explanation = Reason | str
