"""A bug for each guard of the commands, and the tests that catch it. `make guard-mutants` plants them."""

from typing import NamedTuple


class GuardBug(NamedTuple):
    """`new` replaces `old`, which must occur in `file` exactly once.

    harm   what a user would see
    tests  pytest's ids of tests or of small files; one of them must fail
    """

    name: str
    file: str
    old: str
    new: str
    harm: str
    tests: tuple[str, ...]


PIN_TESTS = "tests/unit/kcli/client/connection/test_cluster_pin.py"
PROTECTION_TESTS = "tests/unit/kcli/command_line/test_protection.py"
MARK_TESTS = "tests/unit/kcli/client/connection/test_marks.py"
REQUEST_TESTS = "tests/unit/kcli/client/transport/test_request_kinds.py"
PRUNE_TESTS = "tests/unit/kcli/commands/manifest/test_pruning.py"
CHANGE_TESTS = "tests/unit/kcli/changes/test_execution.py"
LOSS_TESTS = "tests/unit/kcli/changes/test_losses.py"

PINNED_CLUSTER = (
    GuardBug(
        name="any-cluster-passes-the-pin",
        file="kcli/client/connection/cluster_pin.py",
        old="raise ClusterChanged(address, self.cluster_id, reported_id)",
        new="self.cluster_id = reported_id",
        harm="a command continues at another cluster",
        tests=(PIN_TESTS,),
    ),
    GuardBug(
        name="admin-connections-are-not-identified",
        file="kcli/client/admin/broker_connections.py",
        old="        if connection.is_identified:",
        new="        if True:",
        harm="the first request after a reconnect changes another cluster",
        tests=(PIN_TESTS,),
    ),
    GuardBug(
        name="producer-connections-are-not-identified",
        file="kcli/client/pipeline/broker_connection.py",
        old="if pin and pin.cluster_id and not is_identified:",
        new="if False:",
        harm="records go to the cluster that has taken a broker's address",
        tests=(PIN_TESTS,),
    ),
    GuardBug(
        name="the-monitor-does-not-pass-on-its-pin",
        file="kcli/monitor/command_process.py",
        old="variables[PINNED] = pin.cluster_id",
        new="pass",
        harm="a button changes another cluster than the page shows",
        tests=("tests/unit/kcli/monitor/test_another_cluster.py",),
    ),
    GuardBug(
        name="commands-of-one-line-have-their-own-pins",
        file="kcli/command_line/protection.py",
        old="self._pins.setdefault(connection.bootstrap, ClusterPin(os.environ.get(PINNED) or None))",
        new="ClusterPin(os.environ.get(PINNED) or None)",
        harm="doctor --fix changes another cluster than it has examined",
        tests=(f"{PROTECTION_TESTS}::test_the_commands_of_one_command_line_share_the_pin_of_their_cluster",),
    ),
)

# Read-only and protected contexts, and dry runs.
PROTECTION = (
    GuardBug(
        name="one-approval-opens-all-clusters",
        file="kcli/command_line/protection.py",
        old="os.environ.get(APPROVED) == context",
        new="APPROVED in os.environ",
        harm="the approval of one context opens every protected cluster",
        tests=(f"{PROTECTION_TESTS}::test_the_approval_of_one_context_does_not_open_another_protected_cluster",),
    ),
    GuardBug(
        name="the-first-mark-counts-for-all-clusters",
        file="kcli/command_line/protection.py",
        old="key = (connection.context, connection.bootstrap, registry and registry.urls)",
        new="key = registry and registry.urls",
        harm="a command that changes two clusters checks only the first",
        tests=(f"{PROTECTION_TESTS}::test_each_cluster_of_a_command_has_its_own_mark",),
    ),
    GuardBug(
        name="read-only-counts-as-protected",
        file="kcli/command_line/protection.py",
        old="        refuse_read_only(mark)\n",
        new="",
        harm="--yes changes a read-only cluster",
        tests=(f"{PROTECTION_TESTS}::test_the_variable_makes_every_cluster_read_only",),
    ),
    GuardBug(
        name="any-answer-opens-a-protected-cluster",
        file="kcli/command_line/protection.py",
        old="if not self._answers[mark.context]:",
        new="if False:",
        harm="a y instead of the name changes a protected cluster",
        tests=(f"{PROTECTION_TESTS}::test_a_protected_cluster_needs_its_name_at_a_terminal",),
    ),
    GuardBug(
        name="dry-runs-pass-the-guard",
        file="kcli/command_line/protection.py",
        old="if self._call.meta.get(DRY_RUN):",
        new="if False:",
        harm="a dry run registers a schema",
        tests=(f"{PROTECTION_TESTS}::test_the_guard_lets_no_dry_run_change_a_cluster",),
    ),
    GuardBug(
        name="the-read-only-variable-is-ignored",
        file="kcli/client/connection/marks.py",
        old="[Mark(READ_ONLY, None), *marks]",
        new="marks",
        harm="KCLI_READ_ONLY protects nothing",
        tests=(f"{PROTECTION_TESTS}::test_the_variable_makes_every_cluster_read_only",),
    ),
    GuardBug(
        name="marks-go-by-address-only",
        file="kcli/client/connection/marks.py",
        old="    if mark.cluster_id and cluster_id:",
        new="    if False:",
        harm="another address of a read-only cluster can change it",
        tests=(MARK_TESTS,),
    ),
    GuardBug(
        name="the-mildest-mark-wins",
        file="kcli/client/connection/marks.py",
        old="mark.level != READ_ONLY, default",
        new="mark.level == READ_ONLY, default",
        harm="a protected context opens a read-only cluster for every address",
        tests=(MARK_TESTS,),
    ),
    GuardBug(
        name="a-mistyped-mark-only-protects",
        file="kcli/client/connection/marks.py",
        old="PROTECTED if settings[contexts.PROTECTION] == PROTECTED else READ_ONLY",
        new="READ_ONLY if settings[contexts.PROTECTION] == READ_ONLY else PROTECTED",
        harm="a typo in the file allows changes",
        tests=(MARK_TESTS,),
    ),
    GuardBug(
        name="registries-go-by-spelling",
        file="kcli/client/connection/marks.py",
        old="is_same_instance(url, marked_url) for",
        new="url == marked_url for",
        harm="localhost changes the read-only registry at 127.0.0.1",
        tests=(MARK_TESTS,),
    ),
    GuardBug(
        name="registries-are-not-asked-for-their-cluster",
        file="kcli/records/registry/client.py",
        old="RegistryIdentity(self._login.urls, self.kafka_cluster_id)",
        new="RegistryIdentity(self._login.urls, lambda: None)",
        harm="the registry of another broker changes a read-only cluster",
        tests=(f"{PROTECTION_TESTS}::test_a_registry_is_guarded_by_the_cluster_that_stores_its_schemas",),
    ),
    GuardBug(
        name="registry-requests-skip-the-guard",
        file="kcli/records/registry/client.py",
        old='if not READING.fullmatch(f"{method} {path}"):',
        new="if False:",
        harm="Confluent's producer registers a schema in a dry run",
        tests=(f"{PROTECTION_TESTS}::test_the_guard_lets_no_dry_run_change_a_cluster",),
    ),
    GuardBug(
        name="admin-requests-skip-the-guard",
        file="kcli/client/admin/broker_connections.py",
        old="        self._approve([request])\n",
        new="",
        harm="a read-only cluster gets changes",
        tests=(REQUEST_TESTS,),
    ),
    GuardBug(
        name="producer-requests-skip-the-guard",
        file="kcli/client/pipeline/network.py",
        old="        connection.approve_request = partial(request_kinds.approve_request, self._connection)\n",
        new="",
        harm="a read-only cluster gets records",
        tests=(REQUEST_TESTS,),
    ),
    GuardBug(
        name="metadata-that-creates-topics-counts-as-a-read",
        file="kcli/client/transport/request_kinds.py",
        old='if getattr(request, "allow_auto_topic_creation", False):',
        new="if False:",
        harm="a consumer creates a topic in a read-only cluster",
        tests=(REQUEST_TESTS,),
    ),
    GuardBug(
        name="a-query-creates-the-offsets-topic",
        file="kcli/client/admin/routing.py",
        old="if self._must_not_look_up(kind):",
        new="if False:",
        harm="describing a group changes a read-only cluster",
        tests=(f"{PROTECTION_TESTS}::test_asking_for_groups_does_not_create_the_coordinators_topics",),
    ),
    GuardBug(
        name="hosts-skip-the-guard",
        file="kcli/commands/hosts/sessions.py",
        old="protection.approve_cluster(cluster.id, connection(cluster).bootstrap)",
        new="pass",
        harm="the hosts of a read-only cluster are restarted",
        tests=(f"{PROTECTION_TESTS}::test_the_hosts_of_a_read_only_cluster_are_not_changed",),
    ),
    GuardBug(
        name="the-monitor-takes-any-context-name",
        file="kcli/monitor/command_requests.py",
        old='if fields.get(CONTEXT_NAME, "").strip() != mark.context:',
        new="if False:",
        harm="a click changes a protected cluster",
        tests=("tests/unit/kcli/monitor/test_endpoints.py::test_a_mark_is_shown_and_guards_the_forms",),
    ),
    GuardBug(
        name="the-monitor-serves-any-host-name",
        file="kcli/monitor/guard.py",
        old="if hosts is not None and host.lower() not in hosts:",
        new="if False:",
        harm="a web page reads the cluster by DNS rebinding",
        tests=("tests/unit/kcli/monitor/test_guard.py",),
    ),
    GuardBug(
        name="the-monitor-serves-other-sites",
        file="kcli/monitor/guard.py",
        old="if path != HOME or not is_visit:",
        new="if False:",
        harm="another web page sends requests to the monitor",
        tests=("tests/unit/kcli/monitor/test_guard.py",),
    ),
)

# Checks that keep records, schemas, credentials and disk space.
KEEPING_DATA = (
    GuardBug(
        name="a-file-with-a-gap-prunes",
        file="kcli/manifests/plan/pruning.py",
        old="if removals and gap.section in (None, *sections)]",
        new="if False]",
        harm="a truncated manifest deletes topics",
        tests=(PRUNE_TESTS,),
    ),
    GuardBug(
        name="a-missing-section-prunes",
        file="kcli/manifests/plan/pruning.py",
        old="if not deleted or section in declared_sections:",
        new="if True:",
        harm="a manifest that has lost a section deletes all that it had",
        tests=(PRUNE_TESTS,),
    ),
    GuardBug(
        name="a-prune-deletes-its-own-password",
        file="kcli/manifests/plan/pruning.py",
        old="    refusals += _lost_passwords(removals, own, brokers)\n",
        new="",
        harm="the command or the brokers are locked out",
        tests=(PRUNE_TESTS,),
    ),
    GuardBug(
        name="a-prune-revokes-its-own-acls",
        file="kcli/manifests/plan/pruning.py",
        old="    refusals += _lost_rights(plan, own.principal)\n",
        new="",
        harm="the command or the brokers lose their permissions",
        tests=(PRUNE_TESTS,),
    ),
    GuardBug(
        name="linked-directories-are-skipped",
        file="kcli/manifests/yaml_nodes.py",
        old="followlinks=True",
        new="followlinks=False",
        harm="a prune deletes the topics of a linked directory",
        tests=(f"{PRUNE_TESTS}::test_what_a_linked_directory_declares_is_not_pruned",),
    ),
    GuardBug(
        name="patterns-match-the-schemas-topic",
        file="kcli/manifests/kinds/topics.py",
        old=" or internal_topics.is_internal(name)",
        new="",
        harm="a prune deletes all schemas",
        tests=(f"{PRUNE_TESTS}::test_the_topic_of_the_schema_registry_is_neither_exported_nor_pruned_nor_harmed",),
    ),
    GuardBug(
        name="expressions-match-internal-topics",
        file="kcli/topics/plan/selection.py",
        old="is_internal(row.name, flagged=row.internal) for",
        new="False for",
        harm="deleting '.*' deletes the offsets of all groups",
        tests=("tests/unit/kcli/topics/plan/test_selection.py",),
    ),
    GuardBug(
        name="a-doubtful-time-only-warns",
        file="kcli/command_line/options.py",
        old="        if changes:\n            raise Setup(doubt",
        new="        if False:\n            raise Setup(doubt",
        harm="a time in microseconds deletes all records",
        tests=("tests/unit/kcli/records/test_ranges.py::test_a_time_in_another_unit_decides_no_change",),
    ),
    GuardBug(
        name="a-topic-is-copied-onto-itself",
        file="kcli/commands/copy/plan.py",
        old="if name in sources and sources[name].id == target.id:",
        new="if False:",
        harm="every record is duplicated",
        tests=("tests/unit/kcli/commands/copy/test_decisions.py",),
    ),
    GuardBug(
        name="a-copy-writes-to-internal-topics",
        file="kcli/commands/copy/plan.py",
        old="if internal := sorted(set(names.values()) & set(INTERNAL_TOPICS)):",
        new="if internal := []:",
        harm="a copy writes into a coordinator's topic",
        tests=("tests/unit/kcli/commands/copy/test_decisions.py",),
    ),
    GuardBug(
        name="a-replaced-topic-is-written",
        file="kcli/records/ranges/identity.py",
        old="if self._topic_ids.setdefault(name, topic_id) != topic_id:",
        new="if False:",
        harm="a copy continues in a new topic of the same name",
        tests=("tests/unit/kcli/records/test_resumable.py::test_nothing_is_written_to_another_topic_of_the_same_name",),
    ),
    GuardBug(
        name="schemas-outlive-their-topic",
        file="kcli/records/consoles/decoding_formatter.py",
        old="self.decoder.forget_schemas()",
        new="pass",
        harm="records are printed with the schema of a former registry",
        tests=("tests/conformance/test_schema_ids.py::test_a_consumer_forgets_the_schemas_of_a_replaced_topic",),
    ),
    GuardBug(
        name="a-replay-sees-only-one-partition",
        file="kcli/commands/dead_letters/key_history.py",
        old="if index != partition)",
        new="if False)",
        harm="an old value replaces a newer one",
        tests=("tests/unit/kcli/commands/dead_letters/test_decisions.py",),
    ),
    GuardBug(
        name="a-fault-closes-before-earlier-responses",
        file="server/kcli_server/local_control/faulty_call.py",
        old="            if earlier:",
        new="            if False:",
        harm="one fault loses several responses",
        tests=(
            "tests/unit/server/local_control/test_faults.py::test_a_connection_is_not_closed_while_an_earlier_response_waits_for_replicas",
        ),
    ),
    GuardBug(
        name="the-room-of-perf-max-ignores-replicas",
        file="kcli/commands/perf/max_rate/topic.py",
        old="DISK_SHARE / self.replication_factor",
        new="DISK_SHARE",
        harm="perf max fills the disks",
        tests=("tests/unit/kcli/commands/perf/max_rate/test_topic.py",),
    ),
    GuardBug(
        name="a-step-of-perf-max-always-fits",
        file="kcli/commands/perf/max_rate/topic.py",
        old="        while not fits():",
        new="        while False:",
        harm="perf max fills the disks",
        tests=("tests/unit/kcli/commands/perf/max_rate/test_topic.py",),
    ),
    GuardBug(
        name="the-room-of-a-perf-test-ignores-replicas",
        file="kcli/perf/disk_use.py",
        old="writing.bytes * copies <= free_bytes",
        new="writing.bytes <= free_bytes",
        harm="a benchmark fills the disk of a local cluster",
        tests=("tests/unit/kcli/perf/test_disk_use.py",),
    ),
)

# Plans of reassignments, can-stop.
PLANNING: tuple[GuardBug, ...] = ()

# Running reassignments, and their throttles.
DISK_TESTS = "tests/moves/test_disks.py"
THROTTLE_TESTS = "tests/moves/test_throttles.py"
RUN_TESTS = "tests/moves/test_runs.py"
MOVING = (
    GuardBug(
        name="an-unsafe-plan-is-started",
        file="kcli/reassignments/plan/first_look.py",
        old="order.check(goal.max_disk)",
        new="pass",
        harm="a plan stops halfway, for lack of room",
        tests=(DISK_TESTS,),
    ),
    GuardBug(
        name="every-move-may-begin",
        file="kcli/reassignments/plan/disk_order.py",
        old="        if _fits(use, room):\n            startable",
        new="        if True:\n            startable",
        harm="a copy fills a disk before its room is free",
        tests=(DISK_TESTS,),
    ),
    GuardBug(
        name="copies-in-flight-take-no-room",
        file="kcli/reassignments/plan/copies_in_flight.py",
        old="space.used + sum(lacking.get(directory, {}).values())",
        new="space.used",
        harm="two operators fill one disk together",
        tests=(DISK_TESTS,),
    ),
    GuardBug(
        name="a-copy-is-never-cancelled-for-room",
        file="kcli/reassignments/plan/copies_in_flight.py",
        old="if excess > 0 and",
        new="if False and",
        harm="a copy and producers fill a disk together",
        tests=(DISK_TESTS,),
    ),
    GuardBug(
        name="the-broker-chooses-the-directory",
        file="kcli/reassignments/run.py",
        old="paths[broker][start.copy.key] = path",
        new="pass",
        harm="a new replica fills the fuller of two disks",
        tests=(DISK_TESTS,),
    ),
    GuardBug(
        name="rates-are-cleared-under-other-moves",
        file="kcli/reassignments/plan/throttle_claims.py",
        old="is_needed = key in others.keys",
        new="is_needed = False",
        harm="apply clears the throttle of somebody else's moves",
        tests=(THROTTLE_TESTS,),
    ),
    GuardBug(
        name="the-higher-rate-wins",
        file="kcli/reassignments/plan/throttle_claims.py",
        old="return key in others.keys and value",
        new="return False and value",
        harm="a second run raises the throttle of the first",
        tests=(THROTTLE_TESTS,),
    ),
    GuardBug(
        name="standing-rates-are-deleted",
        file="kcli/reassignments/plan/throttle_claims.py",
        old="return _setting(key, claim.former) if is_own",
        new="return _setting(key, None) if is_own",
        harm="a run deletes the operator's own throttle",
        tests=(THROTTLE_TESTS,),
    ),
    GuardBug(
        name="claims-are-not-recorded",
        file="kcli/reassignments/run.py",
        old="if any(actions.config_changes) or _owned(former.throttle) != _owned(self.state.throttle):",
        new="if False:",
        harm="a killed run forgets the throttles that it has replaced",
        tests=(THROTTLE_TESTS,),
    ),
    GuardBug(
        name="a-move-begins-without-its-throttle",
        file="kcli/reassignments/run.py",
        old="            raise throttles.rejected_throttle(self._admin, next(iter(rejected.values())))",
        new="            return",
        harm="partitions are copied at full speed in spite of --throttle",
        tests=(THROTTLE_TESTS,),
    ),
    GuardBug(
        name="a-replaced-topic-is-moved",
        file="kcli/reassignments/plan/reconcile.py",
        old="        return TOPIC_REPLACED",
        new="        return None",
        harm="a rollback changes the replicas of a new topic with the old name",
        tests=(RUN_TESTS,),
    ),
    GuardBug(
        name="a-rollback-does-not-cancel",
        file="kcli/reassignments/plan/reconcile.py",
        old="            self._turning.append(target)\n            self._request_cancellation(target)",
        new="            self._pending.append(target)",
        harm="a rollback waits for ever for the replica that was being added",
        tests=(RUN_TESTS,),
    ),
    GuardBug(
        name="moves-of-others-are-overwritten",
        file="kcli/reassignments/plan/reconcile.py",
        old="elif {*replicas} not in map(set, known_places):",
        new="elif False:",
        harm="a run takes back what somebody else has moved",
        tests=(RUN_TESTS,),
    ),
    GuardBug(
        name="requests-follow-at-another-cluster",
        file="kcli/reassignments/run.py",
        old="if isinstance(cause, ClusterChanged):",
        new="if False:",
        harm="a run goes on to query another cluster",
        tests=(RUN_TESTS,),
    ),
)

# Confirmations, journals and undo.
CHANGES = (
    GuardBug(
        name="a-replaced-topic-is-changed",
        file="kcli/changes/execution.py",
        old="if key not in skipped}",
        new="}",
        harm="a script deletes a topic that it has never seen",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="a-yes-covers-a-replaced-topic",
        file="kcli/changes/execution.py",
        old="if replaced and prompts.was_answered():",
        new="if False:",
        harm="the rest of a plan is carried out although the prompt is out of date",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="a-yes-covers-other-values",
        file="kcli/changes/execution.py",
        old="if change.is_derived or prompts.was_answered():",
        new="if False:",
        harm="undo overwrites a value that its prompt has not shown",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="a-shift-ignores-later-commits",
        file="kcli/changes/execution.py",
        old="if change.is_derived or prompts.was_answered():",
        new="if prompts.was_answered():",
        harm="a group is set back to an offset that it has left",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="the-protected-prompt-follows-the-last-read",
        file="kcli/changes/execution.py",
        old="    resources.approve()\n",
        new="",
        harm="the name of a context covers a topic that was replaced meanwhile",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="a-precondition-is-not-checked",
        file="kcli/changes/execution.py",
        old="        change.precondition()",
        new="        pass",
        harm="a topic that was empty at the prompt is deleted with its records",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="a-change-is-not-read-back",
        file="kcli/changes/execution.py",
        old="if self._not_shown:",
        new="if False:",
        harm="exit code 0 although the cluster has another value",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="a-timeout-counts-as-a-rejection",
        file="kcli/changes/outcomes.py",
        old=" and failure.code not in UNCERTAIN",
        new="",
        harm="the entry of a change that was made is lost",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="undo-ignores-topic-ids",
        file="kcli/changes/undo.py",
        old="entry.topic_ids.get(name, ZERO_ID)",
        new="ZERO_ID",
        harm="a new topic gets the retention or the offsets of a deleted one",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="a-failed-undo-counts-as-done",
        file="kcli/changes/change_history.py",
        old="entry.what == UNDO and entry.outcome == DONE",
        new="entry.what == UNDO",
        harm="the history calls a change undone that is in effect",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="a-repeated-change-forgets-its-former-values",
        file="kcli/changes/recorder.py",
        old="            self._take_over(unfinished)",
        new="            pass",
        harm="undo restores the values of the first attempt",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="unknown-configs-are-recorded",
        file="kcli/commands/configs/resources.py",
        old="return not is_plain or plan.looks_secret",
        new="return plan.looks_secret",
        harm="the history shows a plugin's token",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="all-records-are-counted-after-the-prompt",
        file="kcli/commands/delete_records.py",
        old="if offsets[deletion.partition] < 0",
        new="if False",
        harm="records that arrive during the prompt are deleted, too",
        tests=(CHANGE_TESTS,),
    ),
    GuardBug(
        name="compaction-loses-nothing",
        file="kcli/topics/plan/retention.py",
        old='return "compact" in str(after',
        new='return False and "compact" in str(after',
        harm="compaction is turned on without a prompt",
        tests=(LOSS_TESTS,),
    ),
    GuardBug(
        name="scripts-get-the-new-prompts",
        file="kcli/command_line/prompts.py",
        old=" and os.tcgetpgrp(sys.stdin.fileno()) == os.getpid()",
        new="",
        harm="a script on a terminal stops at a prompt",
        tests=(LOSS_TESTS,),
    ),
)

BUGS = (*PINNED_CLUSTER, *PROTECTION, *KEEPING_DATA, *PLANNING, *MOVING, *CHANGES)
