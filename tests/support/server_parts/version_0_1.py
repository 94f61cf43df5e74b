"""Brokers that assign groups and transactional ids to partitions as version 0.1 did, for tests of the migration."""

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from kcli_server.broker.coordinators import coordinator_runtime as shards
from kcli_server.groups import misplaced_groups
from kcli_server.model.coordinator_partitions import previous_partition_for


@contextmanager
def version_0_1() -> Iterator[None]:
    """Brokers that start within this context behave like version 0.1. They must be stopped at its end."""
    with pytest.MonkeyPatch.context() as patch:
        for module in (shards, misplaced_groups):
            patch.setattr(module, "partition_for", previous_partition_for)
        yield
