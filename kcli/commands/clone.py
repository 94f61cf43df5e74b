"""kcli clone: `kcli cluster up --from`, with the source cluster as a plain word."""

import copy

from kcli.command_line.options import GivenOptions, Positional
from kcli.commands.cluster.up import up
from kcli.errors import UsageError


def check_options(given: GivenOptions) -> None:
    if not any(map(given.has, ("from-context", "from-bootstrap-server", "from-config"))):
        raise UsageError("kcli clone needs a source cluster", "Specify its context or address: kcli clone prod")


command = copy.copy(up)
command.positional = Positional("--from", name="CONTEXT")
command.check = check_options
