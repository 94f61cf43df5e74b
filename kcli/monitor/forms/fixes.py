"""The form that runs the command of a finding of kcli doctor."""

from collections.abc import Iterable, Sequence

from kcli.client.model import ConfigResource
from kcli.doctor.model import Finding
from kcli.errors import UsageError, few_of
from kcli.monitor.forms.command import FormCommand, Words
from kcli.monitor.forms.targets import Target, config_target, topic_target
from kcli.text import shell_commands

QUESTION = "Run this command?"


def fix_command(findings: Iterable[Finding], line: str, cluster_options: Sequence[str]) -> FormCommand:
    """Return the command of the fixable finding that the page displayed as `line`.

    Raises UsageError: the finding no longer exists.
    """
    for finding in findings:
        for words in finding.commands if finding.fixable else ():
            if shell_commands.line(words, cluster_options) == line:
                return _command(words)
    raise UsageError("This problem no longer exists", "See the overview for the current findings.")


def _command(words: Words) -> FormCommand:
    match words:
        case ("configs", "--alter", "--entity-type", "topics", "--entity-name", topic, _, change):
            # The finding may be a minute old, so the preview shows the present value.
            target = config_target(ConfigResource("topic", topic), change.partition("=")[0])
            return FormCommand(words, target, QUESTION, dry_run=True)
    if "--topic" not in words:
        return FormCommand(words, Target("the whole cluster"), QUESTION)
    # kcli reassign gets its topics as a regular expression.
    topics = tuple(words[words.index("--topic") + 1].replace(r"\.", ".").split("|"))
    target = Target(f"topics {few_of(topics)}", topics=topics) if topics[1:] else topic_target(topics[0])
    return FormCommand(words, target, QUESTION)
