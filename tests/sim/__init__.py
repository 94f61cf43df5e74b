"""The simulator: virtual time, networks, disks and worlds. Its tests are in tests/simulated."""
