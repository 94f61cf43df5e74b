"""kcli doctor --fix: show each finding that kcli can fix, and run its commands if the user agrees."""

from collections.abc import Sequence

from kcli.command_line import options, prompts, suggestions
from kcli.command_line.confirmation import Prompt, may_proceed
from kcli.doctor.model import Finding
from kcli.doctor.render import finding_lines
from kcli.errors import SUCCESS, Failure, UsageError
from kcli.printing import print_message, print_result, terminal_columns

PROMPT = Prompt((), "Run this?", yes=False, needs_yes=True, on_stdout=True)


def require_terminal() -> None:
    """Check that there is a terminal to prompt the user on. Raises UsageError."""
    if PROMPT.lacks_yes:
        raise UsageError(
            "--fix needs confirmation for each command, but there is no terminal.",
            prompts.with_reason("Add --yes, or omit --fix."),
        )


def run_fixes(findings: Sequence[Finding], cluster_options: Sequence[str], *, yes: bool) -> list[bool]:
    """Run the commands of fixable findings, and return for each command whether it has succeeded."""
    successes = []
    for finding in findings:
        if not finding.fixable:
            continue
        print_result("\n".join(finding_lines(finding, cluster_options, terminal_columns())))
        if yes or may_proceed(PROMPT):
            successes += [_run([*words, *suggestions.cluster_options(private=True)]) for words in finding.commands]
        print_result("")
    return successes


def _run(words: Sequence[str]) -> bool:
    """Run a kcli command as if it had been typed, and return whether it succeeded. Errors are printed, not raised."""
    try:
        exit_code = options.run_line(words)
    except Failure as failure:
        print_message(suggestions.failure_text(failure))
        return False
    if exit_code != SUCCESS:
        print_message(f"The command exited with code {exit_code}.")
    return exit_code == SUCCESS
