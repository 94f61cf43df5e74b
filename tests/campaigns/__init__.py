"""Long runs that search for faults. `make smoke` runs each at its smallest size."""
