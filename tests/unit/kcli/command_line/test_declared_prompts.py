"""Every prompt that the source declares has a row in the right one of the manual's two lists."""

import ast

from tests.support import ROOT
from tests.support.listed_prompts import listed_prompts

# For each module below kcli/, how its rows begin: one for each declaration, in the order of the source.
ROWS = {
    "commands/acls/change": ["removing ACLs", "undoing"],
    "clones/exposure": ["creating a clone"],
    "commands/cluster/for_tests": ["resetting or wiping"],
    "commands/cluster/unregistration": ["unregistering a broker", "unregistering a stopped broker"],
    "commands/cluster/up": ["resetting or wiping"],
    "commands/configs/alter": ["undoing", "changing an internal topic", "lowering the retention"],
    "commands/console_consumer/consume": ["consuming as a group"],
    "commands/console_consumer/filtered_group": ["consuming as a group"],
    "commands/configs/refill_undo": ["undoing"],
    "commands/consumer_groups/subcommands": ["undoing", "copying offsets"],
    "commands/context": ["pointing a context"],
    "copying/risks": ["copying records"],
    "dead_letters/replay": ["replaying"],
    "commands/delete_records": ["changing an internal topic", "deleting records"],
    "commands/doctor/fixes": ["fixing a problem"],
    "commands/features/level_changes": ["undoing"],
    "commands/hosts/confirmation": ["changing hosts"],
    "commands/hosts/start_stop": ["changing hosts", "changing hosts"],
    "commands/leader_election/elect": ["an unclean leader election"],
    "commands/perf/max_rate": ["finding the maximum throughput"],
    "commands/reassign_partitions/end_maintenance": ["ending a drain"],
    "commands/reassign_partitions/execute": ["executing a reassignment"],
    "commands/reassign_partitions/planning": ["carrying out"],
    "commands/reassign_partitions/stop": ["cancelling"],
    "commands/schemas/change": ["deleting a schema"],
    "commands/share_groups/subcommands": ["undoing"],
    "commands/streams_application_reset/reset": ["resetting a Streams application"],
    "commands/topics/change": ["changing an internal topic", "deleting a topic"],
    "commands/topics/journal": ["undoing", "undoing"],
    "groups/delete": ["deleting all groups"],
    "groups/reset": ["resetting offsets"],
    "manifests/applying": ["applying a manifest", "applying a manifest"],
    "perf/target_topics": ["running a benchmark"],
    "reassignments/runs/announcement": ["resuming a reassignment", "applying a reassignment"],
    "records/ranges/options": ["querying"],
}
NEED_YES = ("required", "require_confirmation", "prompt_as_kafka")


def declarations(source):
    """Yield for each prompt whether it needs --yes where kcli cannot ask."""
    calls = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Call)]
    for call in sorted(calls, key=lambda call: (call.lineno, call.col_offset)):
        function = ast.unparse(call.func).removeprefix("confirmation.")
        if function == "Prompt":
            yield "needs_yes=" in ast.unparse(call)
        elif function in NEED_YES:
            yield True


def test_each_declared_prompt_has_a_row_in_the_right_list():
    package = ROOT / "kcli"
    declared = {
        str(path.relative_to(package).with_suffix("")): prompts
        for path in package.rglob("*.py")
        if "confirmation" in (source := path.read_text()) and (prompts := [*declarations(source)])
    }
    del declared["command_line/confirmation"]
    counts = {module: len(prompts) for module, prompts in declared.items()}
    assert counts == {module: len(rows) for module, rows in ROWS.items()}, "List it in conventions.md, and in ROWS."

    table = listed_prompts()
    for module, prompts in declared.items():
        for needs_yes, beginning in zip(prompts, ROWS[module], strict=True):
            (row,) = (row for row in table if row.change.startswith(beginning))
            assert row.needs_yes == needs_yes, module
