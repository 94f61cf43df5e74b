"""The command line of `generate`, `execute`, `verify`, `cancel` and `list`."""

from typing import NamedTuple

from kcli.command_line import options
from kcli.errors import Failure
from kcli.reassignments.runs.log_dir_moves import LOG_DIRS_TIMEOUT_MS


class ReassignRequest(NamedTuple):
    """The options. Numbers are strings where Kafka's tool parses them only after connecting.

    controllers  whether the command is connected to controllers
    """

    reassignment_json_file: str
    topic: tuple[str, ...]
    topics_to_move_json_file: str | None
    partition: tuple[str, ...]
    replicas: str | None
    broker_list: str | None
    disable_rack_aware: bool
    seed: int | None
    plan_file: str | None
    additional: bool
    throttle: str | None
    replica_alter_log_dirs_throttle: str | None
    preserve_throttles: bool
    disallow_replication_factor_change: bool
    force: bool
    strict: bool
    wait: bool
    watch: bool
    timeout: str | None
    dry_run: bool
    yes: bool
    uses_context_throttle: bool
    is_repeatable: bool
    confirms_warnings: bool
    respects_cordons: bool
    keeps_replica_counts: bool
    controllers: bool = False

    @property
    def waits(self) -> bool:
        return self.wait or self.watch

    def parse_timeout_ms(self, default: float = LOG_DIRS_TIMEOUT_MS) -> float:
        try:
            return default if self.timeout is None else options.LONG(self.timeout)
        except ValueError as error:
            raise Failure(f"Cannot parse argument '{self.timeout}' of option timeout", "Specify an integer.") from error
