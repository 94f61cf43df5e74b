"""The decisions of a run, as pure functions: what starts, waits or is cancelled in each round."""
