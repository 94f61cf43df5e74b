"""Tests of whole nodes and clients in the simulator, which is in tests/sim."""
