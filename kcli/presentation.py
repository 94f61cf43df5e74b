"""How to present the result of a command line. The parser decides this once; only rendering and prompts read it.

| the line                                   | what is printed                                              |
|--------------------------------------------|--------------------------------------------------------------|
| a short form, on a terminal                | the terminal view: `is_terminal_view`                        |
| --output json or yaml                      | the data of the report: not `is_text`                        |
| Kafka's syntax, or anything into a pipe    | Kafka's text                                                 |
| the name of a Kafka script                 | Kafka's text and Java's exceptions, no prompts: `is_script`  |
"""

from typing import NamedTuple


class Presentation(NamedTuple):
    """The defaults are those of a line in Kafka's syntax whose output a program reads.

    output         the value of --output
    is_short_form  whether the line is in kcli's syntax (`topics list`), or has a spelling such as -t on a terminal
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
