"""Interrupted changes: python -m tests.campaigns.interrupted_changes [--only REGEX] [--sample N --seed N].

Each command that changes a cluster runs once undisturbed, which counts its requests and prompts. Then it runs again for
each of them with each interference at that point (`runs.py`), and `rules.py` checks the cluster, the history, a second
call and the undo.
"""

import argparse
import os
import re
import sys
import textwrap
from random import Random

from tests.campaigns.interrupted_changes.clock import CLOCK
from tests.support.shards import add_shard_option


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", metavar="REGEX", help="only the scenarios whose line matches")
    parser.add_argument("--interference", default="", metavar="REGEX", help="only the interferences that match")
    parser.add_argument("--scenarios", type=int, metavar="N", help="only so many scenarios, chosen by the seed")
    parser.add_argument("--sample", type=int, metavar="N", help="only so many runs of each, chosen by the seed")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    add_shard_option(parser)
    arguments = parser.parse_args()
    CLOCK.install()
    for name in [name for name in os.environ if name.startswith("KCLI_")]:
        del os.environ[name]
    from tests.campaigns.interrupted_changes.campaign import play_all
    from tests.campaigns.interrupted_changes.runs import AT_REQUESTS
    from tests.campaigns.interrupted_changes.scenarios import SCENARIOS

    chosen = arguments.shard.select(scenario for scenario in SCENARIOS if re.search(arguments.only, scenario.line))
    if arguments.scenarios is not None:
        chosen = Random(arguments.seed).sample(chosen, arguments.scenarios)
    interferences = [kind for kind in AT_REQUESTS if re.search(arguments.interference, kind)]
    runs = failed = 0
    for tally in play_all(chosen, arguments.jobs, arguments.sample, arguments.seed, interferences):
        runs += tally.runs
        failed += len(tally.reports)
        sys.stdout.write(f"kcli {tally.line}: {tally.runs} runs, {len(tally.reports)} failed\n")
        sys.stdout.writelines(f"{textwrap.indent(report, '    ')}\n\n" for report in tally.reports)
        sys.stdout.flush()
    sys.stdout.write(f"{len(chosen)} scenarios, {runs} runs, {failed} failed\n")
    return 1 if failed or not runs else 0


sys.exit(main())
