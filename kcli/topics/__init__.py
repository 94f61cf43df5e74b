"""Topics and their offsets: which topics a command selects, and how many records a change would delete."""
