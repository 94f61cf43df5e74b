"""The life of a change: its execution, its entry in the journal, and its undo."""
