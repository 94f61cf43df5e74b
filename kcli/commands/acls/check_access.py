"""kcli acls check: whether a principal is allowed to do something, and which ACL decides."""

import click

from kcli.access import authorizer
from kcli.access.plan import permissions
from kcli.access.plan.principals import address, parse_principal
from kcli.client.admin import Admin
from kcli.client.model.acls import EVERY, OPERATIONS, AccessQuestion, AccessVerdict
from kcli.command_line import options, suggestions
from kcli.commands.acls import plan, render
from kcli.errors import Failure, UsageError
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.joining import join_lines

# The exit code if an operation is denied, or if that is unknown.
NOT_ALLOWED = 2


@click.command(
    cls=options.Tool,
    spellings=options.Spellings(guessed={"--user": "--principal={}"}),
    examples="kcli acls check --principal User:ann --operation Write --topic orders\n"
    "kcli acls check --principal User:ann --host 10.0.0.7 --operation Read --topic orders --group billing",
)
@click.option("--principal", required=True, metavar="TYPE:NAME", help="The principal, e.g. User:ann.")
@click.option("--operation", required=True, multiple=True, metavar="NAME", help="Read, Write, Describe, ...")
@click.option("--topic", multiple=True, metavar="TOPIC", shell_complete=options.topic_names, help="On a topic.")
@click.option("--group", multiple=True, metavar="GROUP", shell_complete=options.group_names, help="On a group.")
@click.option("--transactional-id", multiple=True, metavar="ID", help="On a transactional id.")
@click.option("--delegation-token", multiple=True, metavar="ID", help="On a delegation token.")
@click.option("--user-principal", multiple=True, metavar="TYPE:NAME", help="On a user's tokens.")
@click.option("--cluster", is_flag=True, help="On the cluster itself.")
@click.option("--host", metavar="ADDRESS", default=EVERY, help="The client's IP address. Default: any.")
@options.connection
@options.output
@options.presented
@options.gathered(resources=plan.ResourceOptions)
def check(
    admin: Admin,
    presentation: Presentation,
    principal: str,
    operation: tuple[str, ...],
    host: str,
    resources: plan.ResourceOptions,
) -> Report:
    """Check whether a principal has a permission, and show the ACL that grants or denies it.

    The exit code is 2 if it is denied or the result is unknown. Brokers do not report their super users.
    """
    patterns = plan.patterns(resources)
    if not patterns:
        raise UsageError("Specify a resource, e.g. --topic or --group")
    parsed_principal = parse_principal(principal, default_type="User")
    verdicts = []
    configs = authorizer.configs(admin)
    for pattern in patterns:
        for word in operation:
            name = plan.operation(word)
            if name not in ("ALL", *OPERATIONS[pattern.kind]):
                raise Failure(f"There is no operation {word} on {pattern.kind}", _choose(pattern.kind))
            question = AccessQuestion(parsed_principal, _address(host), name, pattern.kind, pattern.name)
            verdicts.append((question, authorizer.judge_access(admin, question, configs)))
    code = 0 if all(verdict.allowed for _, verdict in verdicts) else NOT_ALLOWED
    data = {"checks": [render.verdict_data(question, verdict) for question, verdict in verdicts]}
    text = "".join(_verdict_text(question, verdict, presentation) for question, verdict in verdicts)
    return Report(text, data, exit_code=code)


def _verdict_text(question: AccessQuestion, verdict: AccessVerdict, presentation: Presentation) -> str:
    """On a terminal, the deciding ACL follows as a row of `acls list`."""
    remedy = suggestions.suggest_command(*permissions.allow_command(question))
    if verdict.by is None or not presentation.is_terminal:
        return render.verdict(question, verdict, remedy, render.describe_acl(verdict.by) if verdict.by else "")
    from kcli.commands.acls.table import table_lines  # this module is imported for all actions

    sentence = render.verdict(question, verdict, remedy, "the ACL below decides")
    return sentence + join_lines(table_lines([verdict.by]))


def _address(host: str) -> str:
    """Return the host address as brokers format it.

    Raises UsageError for a host name, since brokers compare only addresses.
    """
    if host != EVERY and address(host) is None:
        raise UsageError(f"--host {host}: this is not an IP address", "ACLs match client IP addresses, not host names.")
    return address(host) or host


def _choose(kind: str) -> str:
    return f"Choose from {', '.join(name.title().replace('_', '') for name in OPERATIONS[kind])}."
