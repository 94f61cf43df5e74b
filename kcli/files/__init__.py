"""The user's files: JSON documents for commands, the journals for `undo`, and input history."""
