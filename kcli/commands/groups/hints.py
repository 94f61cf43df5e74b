"""Advice for the tasks that users look for in `kcli groups`, and that other commands do."""

from kcli.command_line.conventions import Hint

EXPORT = Hint(
    "To print a consumer group's offsets as CSV: {}",
    "consumer-groups reset-offsets GROUP --all-topics --to-current --export --dry-run",
)
IMPORT = "Begin with 'consumer-groups reset-offsets' instead, and use --from-file FILE with --dry-run or --execute."
COPY = "To give group TO the offsets of group FROM, begin with 'consumer-groups copy FROM TO' instead."
DELETE_OFFSETS = "To delete only its offsets in one topic, begin with 'consumer-groups delete-offsets' instead."
BACKLOG = Hint("To read a group's backlog without joining or moving it: {}", "consume --unread-by GROUP")
