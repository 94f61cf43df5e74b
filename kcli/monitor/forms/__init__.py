"""Turns the web page's forms into kcli commands, which do all the work: previews, changes, journals and undo.

No I/O.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence

from kcli.doctor.model import Finding
from kcli.errors import UsageError
from kcli.monitor.forms import cluster, configs, dead_letters, groups, security, topics
from kcli.monitor.forms.command import Fields, FormCommand, text
from kcli.text import shell_commands
from kcli.topics.plan.selection import LEGAL

FORMS: Mapping[str, Callable[[Fields], FormCommand]] = {
    **topics.FORMS,
    **configs.FORMS,
    **groups.FORMS,
    **security.FORMS,
    **cluster.FORMS,
    **dead_letters.FORMS,
}


def form_command(fields: Fields) -> FormCommand:
    """Return the command for the form specified by the field `form`.

    Raises UsageError: a field is missing or invalid.
    """
    build_command = FORMS.get(fields.get("form", ""))
    if build_command is None:
        raise UsageError("There is no such form")
    command = build_command(fields)
    if any("\0" in word for word in command.words):
        raise UsageError("A command line cannot contain the character U+0000")
    topics = (text(fields, "topic"), text(fields, "origin"), *command.topics)
    return command._replace(topics=tuple(filter(LEGAL.fullmatch, topics)))


def fix_command(findings: Iterable[Finding], line: str, cluster_options: Sequence[str]) -> FormCommand:
    """Return the command of the fixable finding that the page displayed as `line`.

    Raises UsageError: the finding no longer exists.
    """
    for finding in findings:
        for words in finding.commands if finding.fixable else ():
            if shell_commands.line(words, cluster_options) == line:
                return FormCommand(words, question="Run this command?")
    raise UsageError("This problem no longer exists", "See the overview for the current findings.")
