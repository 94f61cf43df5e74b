"""The last release is the oracle: python -m tests.campaigns.last_release [--old 1.1.1] [--new 1.2.0] [--sample].

Both versions parse the lines of the old one's manual and help, in many spellings (`lines.py`). Then both run the
examples of its help on equal clusters (`plays.py`), and `outcomes.py` compares what they have shown and changed.
Last, both run its guides as scripts (`guides.py`).
The campaign fails for each difference that `intended.toml` does not explain.
"""

import argparse
import os
import re
import sys
from collections import Counter
from collections.abc import Sequence

from kcli.printing import print_result
from tests.campaigns.last_release import differences, guides, plays, runs
from tests.campaigns.last_release.differences import KINDS, Difference, Intended
from tests.campaigns.last_release.lines import lines_of
from tests.campaigns.last_release.versions import CHECKOUT, Version, parser_of
from tests.conformance.campaign.checks import Skipped
from tests.conformance.campaign.updates import LAST_RELEASE, RELEASES
from tests.support.running.new_machine import can_make_machines

# `--sample` tries one in so many of the variants of the examples.
SAMPLE = 10
STABLE_RELEASES = [*RELEASES][[*RELEASES].index("1.0.0") :]
# Of the differences that are alike, so many are printed without --all.
SHOWN = 2


def parse_differences(old: Version, new: Version, arguments: argparse.Namespace) -> list[Difference]:
    with parser_of(old) as old_parser, parser_of(new) as new_parser:
        lines = lines_of(old_parser, one_in=SAMPLE if arguments.sample else 1)
        lines = [line for line in lines if re.search(arguments.only, str(line))]
        changed_parses = [*differences.compare_parses(old_parser, new_parser, lines)]
        accepted = sum(parse.command is not None for parse in old_parser.parse(lines).values())
    print_result(f"{len(lines)} lines are parsed; {old.name} accepts {accepted}.")
    if old.name == LAST_RELEASE or new.name != CHECKOUT:
        return changed_parses
    with parser_of(Version.named(LAST_RELEASE)) as last_parser, parser_of(new) as new_parser:
        unreleased = [
            *differences.compare_parses(last_parser, new_parser, [difference.line for difference in changed_parses])
        ]
    released_count = len(changed_parses) - len(unreleased)
    print_result(f"{released_count} differences are released, and left out. To see them: --new {LAST_RELEASE}")
    return unreleased


def run_differences(old: Version, new: Version, arguments: argparse.Namespace) -> list[Difference]:
    with parser_of(old) as parser:
        chosen = [play for play in plays.plays_of(parser) if re.search(arguments.only, str(play.line))]
    if arguments.sample:
        chosen = [play for play in chosen if plays.SAMPLE.match(str(play.line))]
    changed_runs = [*runs.compare_runs(old, new, chosen, arguments.jobs)]
    print_result(f"{len(chosen)} lines have run.")
    return changed_runs


def guide_differences(old: Version, new: Version, arguments: argparse.Namespace) -> list[Difference]:
    if not can_make_machines():
        print_result("SKIPPED the guides: they need namespaces of unshare.")
        return []
    machines = [[guides.SAMPLE]] if arguments.sample else guides.machines_of(old)
    chosen = [pages for pages in machines if any(re.search(arguments.only, page) for page in pages)]
    changed_guides = [difference for pages in chosen for difference in guides.compare_guides(old, new, pages)]
    print_result(f"{sum(map(len, chosen))} pages have run.")
    return changed_guides


PARTS = {"parses": parse_differences, "runs": run_differences, "guides": guide_differences}


def print_differences(kind: str, of_kind: Sequence[Difference], *, shows_all: bool) -> None:
    """Print one list. Differences are alike if they have the same command and the same options or message."""
    print_result(f"\n{kind.capitalize()}: {len(of_kind)}")
    counts = Counter[object]()
    for difference in sorted(of_kind, key=lambda difference: (difference.line.words[0], len(difference.line.words))):
        changed_words = {*difference.old.split()} ^ {*difference.new.split()}
        message = next((text for text in (difference.old, difference.new) if text.startswith("rejected")), None)
        likeness = re.sub(
            r"'.*?'|=\S+", "", message.partition(". ")[0][:45] if message else " ".join(sorted(changed_words))
        )
        counts[difference.line.words[0], likeness] += 1
        if shows_all or counts[difference.line.words[0], likeness] <= SHOWN:
            print_result(f"  {difference.line}\n      old: {difference.old}\n      new: {difference.new}")
    if not shows_all and (hidden := sum(max(0, count - SHOWN) for count in counts.values())):
        print_result(f"  {hidden} more are like these. To see them: --all")


def judge(all_differences: Sequence[Difference], entries: Sequence[Intended], arguments: argparse.Namespace) -> int:
    """Print the unintended differences and the faults of the entries, and return how many there are."""
    unintended = [
        difference for difference in all_differences if not any(entry.covers(difference) for entry in entries)
    ]
    for kind in KINDS:
        of_kind = [difference for difference in unintended if difference.kind == kind]
        print_differences(kind, of_kind, shows_all=arguments.all)
    counts = [sum(map(entry.covers, all_differences)) for entry in entries]
    print_result(f"\nIntended: {len(all_differences) - len(unintended)}")
    for entry, count in zip(entries, counts, strict=True):
        print_result(f"  {count:5}  {entry.reason}")
    faults = [
        f"CHANGELOG.md lacks the words '{entry.upgrade_note}'"
        for entry in differences.missing_notes(entries, LAST_RELEASE, differences.UPGRADE_NOTES.read_text())
    ]
    if arguments.old == LAST_RELEASE and not (arguments.sample or arguments.only or arguments.part):
        faults += [
            f"Nothing matches '{entry.reason}'" for entry, count in zip(entries, counts, strict=True) if not count
        ]
    for fault in faults:
        print_result(f"intended.toml: {fault}")
    print_result(f"\n{len(unintended)} unintended differences, {len(faults)} faults in intended.toml")
    return len(unintended) + len(faults)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.campaigns.last_release", description=__doc__)
    parser.add_argument("--old", choices=STABLE_RELEASES, default=LAST_RELEASE)
    parser.add_argument("--new", choices=[*STABLE_RELEASES, CHECKOUT], default=CHECKOUT)
    parser.add_argument("--only", default="", metavar="REGEX", help="only the lines and pages that match")
    parser.add_argument("--sample", action="store_true", help="only the lines of make smoke")
    parser.add_argument("--all", action="store_true", help="print each difference, even if it is like another")
    parser.add_argument("--part", choices=PARTS, help="only parse lines, run them, or run the guides")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    arguments = parser.parse_args()
    try:
        old = Version.named(arguments.old)
        new = Version.named(arguments.new)
        parts = [PARTS[arguments.part]] if arguments.part else PARTS.values()
        all_differences = [difference for part in parts for difference in part(old, new, arguments)]
    except Skipped as reason:
        sys.exit(f"The campaign cannot run: {reason}")
    entries = differences.read_intended() if new.name == CHECKOUT else []
    return 1 if judge(all_differences, entries, arguments) else 0


if __name__ == "__main__":
    sys.exit(main())
