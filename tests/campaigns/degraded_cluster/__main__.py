"""The degraded cluster: python -m tests.campaigns.degraded_cluster [--only REGEX] [--accounts REGEX] [--sample].

Each line of `lines.py` runs as a super user, which gives the truth. Then it runs as an ordinary user at a broker that
lags: with all permissions, without each permission that it uses, with only those that it needs, and without any.
`rules.py` compares each run with the truth.
"""

import argparse
import math
import os
import re
import sys
import textwrap

from tests.campaigns.interrupted_changes.clock import CLOCK
from tests.support.shards import add_shard_option


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", metavar="REGEX", help="only the lines that match")
    parser.add_argument("--kind", choices=("views", "changes"), help="only the lines that read, or that change")
    parser.add_argument("--accounts", default="", metavar="REGEX", help="only these, such as 'without Topic:Read'")
    parser.add_argument("--sample", action="store_true", help="only the runs of make smoke")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    add_shard_option(parser)
    arguments = parser.parse_args()
    CLOCK.install()
    for name in [name for name in os.environ if name.startswith("KCLI_")]:
        del os.environ[name]
    os.environ["COLUMNS"] = "1000"  # the rules compare whole sentences
    from kcli import list_view
    from tests.campaigns.degraded_cluster.campaign import play_all
    from tests.campaigns.degraded_cluster.lines import CHANGES, VIEWS

    # On a busy machine, a view would leave out figures of the truth.
    list_view.PATIENCE_S = math.inf
    list_view.CALL_MS = 60_000
    candidates = {"views": VIEWS, "changes": CHANGES, None: VIEWS + CHANGES}[arguments.kind]
    samples = {line: f"^{line.sample}$" for line in candidates if line.sample}
    chosen = [
        (line, samples.get(line) if arguments.sample else arguments.accounts)
        for line in arguments.shard.select(candidates)
        if re.search(arguments.only, line.text)
    ]
    runs = 0
    failed = 0
    for tally in play_all(chosen, arguments.jobs):
        runs += tally.runs
        failed += len(tally.reports)
        sys.stdout.write(f"kcli {tally.line}: {tally.runs} runs, {len(tally.reports)} failed\n")
        sys.stdout.writelines(f"{textwrap.indent(report, '    ')}\n\n" for report in tally.reports)
        sys.stdout.flush()
    sys.stdout.write(f"{len(chosen)} lines, {runs} runs, {failed} failed\n")
    return 1 if failed or not runs else 0


sys.exit(main())
