"""The first snapshot of a new cluster's metadata log, as `kcli storage format` writes it."""

from kcli_server.metadata import bootstrap
from kcli_server.model.features import LATEST_METADATA_VERSION
from kcli_server.ports import Disk
from kcli_server.quorum import metadata_snapshots
from kcli_server.quorum.metadata_log_loader import METADATA_DIRECTORY


def write_first_snapshot(
    disk: Disk, log_dir: str, now_ms: int, metadata_version: int = LATEST_METADATA_VERSION
) -> None:
    records = bootstrap.bootstrap_records(metadata_version)
    data = metadata_snapshots.file_bytes(
        records, (), metadata_version, epoch=0, last_timestamp_ms=now_ms, now_ms=now_ms
    )
    disk.make_dirs(f"{log_dir}/{METADATA_DIRECTORY}")
    disk.replace(f"{log_dir}/{METADATA_DIRECTORY}/{metadata_snapshots.FIRST.file_name}", data)
