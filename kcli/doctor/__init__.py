"""Take a snapshot of a cluster, in which the checks of `kcli/doctor/plan` find problems: `snapshot.take_snapshot`."""
