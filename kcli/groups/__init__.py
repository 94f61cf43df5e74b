"""Code shared by the group commands: options, lookups, computing new offsets, and the journal of previous offsets."""
