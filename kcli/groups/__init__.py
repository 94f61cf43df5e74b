"""What the commands for groups share: options, lookups, new offsets and their sources, and the journal of old ones."""
