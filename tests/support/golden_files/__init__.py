"""The formats of the golden files, and how they are played."""
