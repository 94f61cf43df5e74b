"""Topics and their offsets: which ones a command means, and how many records a change would delete."""
