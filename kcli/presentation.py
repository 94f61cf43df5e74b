"""The syntax of a command line, and how its result is presented. The parser decides both once.

| Syntax         | the line has                              | may omit what Kafka's | kcli's own | on a terminal |
|                |                                           | tool requires         | behaviors  |               |
|----------------|-------------------------------------------|-----------------------|------------|---------------|
| KAFKA          | Kafka's words, and options that select    | no                    | no         | Kafka's text  |
|                | the cluster                               |                       |            |               |
| ADDED_OPTION   | --output or --yes                         | yes                   | no         | Kafka's text  |
| SHORT_SPELLING | a spelling such as -t                     | yes                   | no         | kcli's view   |
| KCLI           | kcli's name of the command, an action     | yes                   | yes        | kcli's view   |
|                | without dashes, or a plain word           |                       |            |               |

A pipe always gets Kafka's text, and --output json or yaml the data of the report. Under the name of a Kafka script,
failures look like Java's exceptions. `conventions.OWN_BEHAVIORS` lists the behaviors. Informal values of
--to-datetime, such as 07:00, are accepted from ADDED_OPTION on.
"""

from enum import IntEnum
from typing import NamedTuple


class Syntax(IntEnum):
    """How far a line departs from Kafka's tool. The word that departs the most decides."""

    KAFKA = 0
    ADDED_OPTION = 1
    SHORT_SPELLING = 2
    KCLI = 3


class Presentation(NamedTuple):
    """The defaults are those of a line in Kafka's syntax whose output a program reads.

    output         the value of --output
    is_short_form  whether the syntax is KCLI, or SHORT_SPELLING on a terminal
    is_terminal    whether standard output is a terminal
    is_script      whether kcli runs under the name of a Kafka script, such as kafka-topics.sh
    """

    output: str = "text"
    is_short_form: bool = False
    is_terminal: bool = False
    is_script: bool = False

    @property
    def is_text(self) -> bool:
        return self.output == "text"

    @property
    def has_kafka_notices(self) -> bool:
        """Whether to print the notices and counts of Kafka's tool. A short form on a terminal has none."""
        return not (self.is_short_form and self.is_terminal)

    @property
    def is_terminal_view(self) -> bool:
        """Whether to print kcli's view for people instead of the text of Kafka's tool."""
        return self.is_short_form and self.is_terminal and self.is_text
