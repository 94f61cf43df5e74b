"""Advice for the tasks that users look for in `kcli groups`, and that other commands do."""

from kcli.command_line.conventions import Hint

EXPORT = Hint(
    "To print a consumer group's offsets as CSV: {}",
    "consumer-groups reset-offsets GROUP --all-topics --to-current --export --dry-run",
)
IMPORT = Hint(
    "To preview offsets from a CSV file: {}\nTo commit them, replace --dry-run with --execute.",
    "consumer-groups reset-offsets GROUP --from-file FILE --dry-run",
)
COPY = Hint("To give group TO the offsets of group FROM: {}", "consumer-groups copy FROM TO")
DELETE_OFFSETS = Hint("To delete only its offsets in one topic: {}", "consumer-groups delete-offsets GROUP -t TOPIC")
BACKLOG = Hint("To read a group's backlog without joining or moving it: {}", "consume --unread-by GROUP")
