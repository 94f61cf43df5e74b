"""The command lines of an operator of a model cluster."""

import json

from tests.campaigns.reassignments.stories import plan, write_plan
from tests.support.fake_admin.world import run

APPLY = "--yes --interval 10000 --broker-timeout 5s"
KAFKAS_EXECUTE = "--execute --reassignment-json-file PLAN"


class Shell:
    """Runs `kcli reassign` on an operator's machine. The word PLAN stands for a file with the given targets."""

    def __init__(self, operator):
        self._operator = operator
        operator.home.mkdir()

    def __call__(self, line, *targets, exit_code=0, columns=None, **topics):
        write_plan(self._operator.home / "PLAN", (*targets, *plan(**topics).targets))
        arguments = ["reassign", *line.split()]
        output, errors, code = run(arguments, self._operator.admin, self._operator.home, columns=columns)
        assert code == exit_code, output + errors
        return output, errors

    def data(self, line, **arguments):
        return json.loads(self(f"{line} --json", **arguments)[0])

    def first_outcome(self):
        """Return the outcome of the oldest plan of `execute`, in the history's text and in its JSON."""
        line = self("history")[0].splitlines()[0]
        return line.partition("execute, ")[2].partition(":")[0], self.data("history")["entries"][0]["outcome"]
