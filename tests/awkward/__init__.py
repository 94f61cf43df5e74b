"""Tests of every command on a cluster in a difficult state (the "awkward cluster"), with each permission removed in
turn.
"""
