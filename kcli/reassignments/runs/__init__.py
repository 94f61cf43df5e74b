"""Carrying out plans: the loop of a run, its journal entry, its throttles and its output."""
