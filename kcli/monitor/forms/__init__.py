"""Turns the web page's forms into kcli commands, which do all the work: previews, changes, journals and undo.

No I/O.
"""

from collections.abc import Callable, Mapping

from kcli.errors import UsageError
from kcli.monitor.forms import cluster, configs, dead_letters, groups, security, topics
from kcli.monitor.forms.command import Fields, FormCommand

FORMS: Mapping[str, Callable[[Fields], FormCommand]] = {
    **topics.FORMS,
    **configs.FORMS,
    **groups.FORMS,
    **security.FORMS,
    **cluster.FORMS,
    **dead_letters.FORMS,
}
FIX = "fix"  # the form of `fixes`, whose command comes from a finding
FORM_NAMES = (*FORMS, FIX)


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
    return command
