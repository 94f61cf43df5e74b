"""`make demo`: shows the main job on a temporary cluster, in less than a minute."""

import subprocess
import sys

import click

from kcli.errors import INTERRUPTED
from tests.support.running.shell import Shell, temporary_shell

RECORDS = 100_000


def demonstrate(shell: Shell) -> None:
    def show(explanation: str, *lines: str) -> None:
        click.secho(f"\n# {explanation}", fg="green")
        for line in lines:
            click.secho(f"$ {line}", bold=True)
            if sys.stdout.isatty():
                shell.run(line)
            else:
                # A log of the demo shows the views of a terminal, too.
                click.secho(shell.output_on_terminal(line), nl=False)

    show(
        "Three brokers, on free ports. They are ready when the command returns.", "kcli cluster up --brokers 3 --port 0"
    )
    shell.use_local_cluster()
    show(
        "The commands are Kafka's tools, with the same options and output.",
        "kcli topics --create --topic first --partitions 4",
        "kcli topics --describe --topic first",
    )
    show("They have short forms, too.", f"seq 1 {RECORDS} | kcli produce first", "kcli consume first --last 1")
    show(
        "A broker is killed. The others take over, and have every record.",
        "kcli cluster kill 0",
        "kcli topics describe first",
        "kcli consume first --until latest > records.txt",
        f"seq 1 {RECORDS} > written.txt && sort -n records.txt | cmp - written.txt && echo 'No record is lost.'",
    )
    show("It comes back.", "kcli cluster start 0")
    show(
        "An election waits until it has caught up, and gives it its partitions back.",
        "kcli leader-election preferred --wait 1m",
    )
    show("How fast is it?", "kcli perf produce first --num-records 50k --keys 1000", "kcli perf consume first")
    show(
        "A fourth broker joins, and a reassignment moves the topic to brokers 1, 2 and 3.",
        "kcli cluster add",
        "kcli reassign generate first --brokers 1,2,3 --plan-file plan.json",
        "kcli reassign execute plan.json --throttle 50MB",
        "kcli reassign verify plan.json --wait",
    )
    show(
        "Broker 0 is empty now. kcli's own planner evens that out, and copies as little as it can.",
        "kcli reassign balance --execute --yes",
        "kcli cluster status",
    )


def main() -> None:
    try:
        with temporary_shell() as shell:
            demonstrate(shell)
    except KeyboardInterrupt:
        sys.exit(INTERRUPTED)
    except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
        sys.exit(f"The demo has failed at: {error.cmd[-1]}\n{error.output or ''}")
    click.secho("\n# The cluster is stopped and removed. To go on, see docs/tutorial.md.", fg="green")


if __name__ == "__main__":
    main()
