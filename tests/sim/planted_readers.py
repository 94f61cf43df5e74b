"""Bugs in kcli's group consumers, for the list in planted.py."""

READING, MEMBERSHIP = "kcli/client/consumer/group/read_positions.py", "kcli/client/consumer/group/group_reader.py"
READER_BUGS = (
    (
        "fetched-is-taken-for-printed",
        "reader",
        READING,
        "return self._firsts.get(partition, fetched)",
        "return fetched",
        "what was fetched and not printed is never read again",
    ),
    (
        "only-what-had-records-is-committed",
        "reader",
        MEMBERSHIP,
        "for partition, offset in positions.items() if offset >= 0}",
        "for partition, offset in positions.items() if offset > 0}",
        "a group that begins at the latest record skips what came before its second reader",
    ),
    (
        "a-committed-epoch-is-not-checked",
        "reader",
        "kcli/client/consumer/fetcher.py",
        "self._partitions[partition].committed_epoch = origin.epoch",
        "pass",
        "after a log has lost its last records, a group silently skips those that replace them",
    ),
    (
        "a-former-leader-is-believed",
        "former",
        "kcli/client/consumer/partition_index.py",
        "return NO_EPOCH < leader_epoch < self.committed_epoch and not self.has_foreign_epoch",
        "return False",
        "a leader that is cut off from the controller resets a group, which skips or repeats records",
    ),
    (
        "a-commit-by-name-has-no-epoch",
        "reader",
        "kcli/client/consumer/group/effect_runner.py",
        "origin if partition in confirmed and now_ms < expiry_ms else",
        "origin if False else",
        "before Kafka 4.2, a group silently skips the records that replace lost ones",
    ),
    (
        "no-heartbeats-while-somebody-reads",
        "reader",
        "kcli/commands/console_consumer/group_printer.py",
        """                self._check()
                self.member.keep_membership()
        while""",
        """                self._check()
        while""",
        "the member is expelled, and the same records come again",
    ),
    (
        "no-heartbeats-while-decoding",
        "reader",
        "kcli/commands/console_consumer/group_printer.py",
        "return self.member.with_heartbeats(items, self._write_and_check)",
        "return items",
        "a busy member is expelled, and the same records come again",
    ),
    (
        "a-partition-awaits-its-old-leader",
        "reader",
        "kcli/client/consumer/fetcher.py",
        "topology.version\n            self._index.reroute_all()",
        "topology.version",
        "a partition stalls for as long as its previous leader is down",
    ),
    (
        "partitions-that-are-lost-are-read-on",
        "reader",
        "kcli/commands/console_consumer/group_printer.py",
        "    def stop(self, partitions: Collection[TopicPartition]) -> None:\n        self._revoke(partitions)",
        """    def stop(self, partitions: Collection[TopicPartition]) -> None:
        pass""",
        "two members print the same records",
    ),
    (
        "the-rest-of-a-chunk-is-printed",
        "reader",
        "kcli/commands/console_consumer/group_printer.py",
        "self._given_up.update(partitions)",
        "pass",
        "a member prints records of a partition that it gave up while its output was blocked",
    ),
    (
        "who-leaves-does-not-wait-for-a-rebalance",
        "reader",
        "kcli/client/consumer/group/cooperative_member.py",
        "if not self.assigned or self.phase not in REBALANCING:",
        "if True:",
        "its last commit is refused, and the next member prints the same records",
    ),
    (
        "a-coordinator-that-was-down-stays-unknown",
        "reader",
        "kcli/client/consumer/group/effect_runner.py",
        "if node not in self._network.topology.nodes:",
        "if False:",
        "the member cannot commit and is expelled, and the same records come again",
    ),
)
