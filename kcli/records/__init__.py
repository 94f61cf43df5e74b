"""Selecting, decoding and printing records, and writing them so that a later run can resume."""
