"""Tests of every command on a cluster in a difficult state (the "degraded cluster").

Each permission is removed in turn.
"""
