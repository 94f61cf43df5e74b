"""What the benchmarks share: the systems that they compare, their loads, and the ways to measure."""
