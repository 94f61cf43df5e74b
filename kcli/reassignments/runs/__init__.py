"""Carrying out plans: the loop of a run, its preparation and its output."""
