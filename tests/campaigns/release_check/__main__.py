"""Run all that a release needs, one part after another: python -m tests.campaigns.release_check [PART ...].

A part that has passed runs again only if one of its inputs has changed. The exit code is 0 only if every selected part
has passed without skipping anything. The logs and the passes are kept in build/release-check.
"""

import argparse
import shutil
import signal
import sys

from kcli.printing import print_result
from tests.campaigns.release_check.history import commits_since
from tests.campaigns.release_check.parts import PARTS, select
from tests.campaigns.release_check.runner import Runner
from tests.support import ROOT


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.campaigns.release_check", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="PART", help="a part such as moves-plans-2, or its first words")
    parser.add_argument("--list", action="store_true", help="only list the parts, with their estimated minutes")
    parser.add_argument(
        "--since",
        metavar="COMMIT",
        help="also accept passes at this commit and later ones, except for lint, docs, demo and a named PART",
    )
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.names if not select([name])]:
        parser.error(f"no part is called {unknown[0]}; they are {', '.join(PARTS)}")
    parts = select(arguments.names) if arguments.names else PARTS
    if arguments.list:
        for name, part in parts.items():
            print_result(f"{name:<24}{part.minutes:3} min  {part.command}")
        return 0
    if not shutil.which("git"):
        sys.exit("The release check lists its input files with git. Install git, or add it to the PATH.")
    commits = commits_since(ROOT, arguments.since) if arguments.since else []
    if arguments.since and not commits:
        parser.error(f"{arguments.since} is neither HEAD nor one of its ancestors; `git log` lists those")
    # A background job ignores SIGINT, and so would the parts.
    for stop_signal in (signal.SIGINT, signal.SIGTERM):
        signal.signal(stop_signal, signal.default_int_handler)
    return Runner(ROOT, () if arguments.names else commits).run(parts)


if __name__ == "__main__":
    sys.exit(main())
