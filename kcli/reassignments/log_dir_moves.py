"""Move replicas to other log directories of their brokers."""

import time
from collections.abc import Mapping

from kcli.client.admin import Admin
from kcli.client.model.moves import ReplicaKey
from kcli.errors import Failure
from kcli.reassignments import render
from kcli.reassignments.output import PlainFailure, print_text
from kcli_protocol.errors import ErrorCode

RETRY_S = 0.1


def move_log_dirs(admin: Admin, moves: Mapping[ReplicaKey, str], timeout_ms: int) -> None:
    """Have brokers move replicas to other log directories. Retries for replicas that the broker does not have yet.

    Raises PlainFailure: some moves have not started in time; Failure: a broker refuses.
    """
    pending, deadline = dict(moves), time.monotonic() + timeout_ms / 1000
    while True:
        started = {}
        for broker in sorted({key[2] for key in pending}):
            of_broker = {key[:2]: path for key, path in pending.items() if key[2] == broker}
            for (topic, partition), refused in admin.alter_replica_log_dirs(broker, of_broker).items():
                key = (topic, partition, broker)
                if refused is None:
                    started[key] = pending[key]
                elif refused.code != ErrorCode.REPLICA_NOT_AVAILABLE:
                    print_text(render.log_dir_moves_started(started))
                    raise Failure(f"Failed to alter dir for {render.replica_name(key)}", refused.message)
        print_text(render.log_dir_moves_started(started))
        pending = {key: path for key, path in pending.items() if key not in started}
        if not pending:
            return
        if time.monotonic() >= deadline:
            raise PlainFailure(render.log_dir_moves_timed_out([*pending]))
        time.sleep(RETRY_S)
