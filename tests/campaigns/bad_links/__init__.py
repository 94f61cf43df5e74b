"""kcli's main jobs over links that are narrow, drop connections, or lead to the wrong broker.

`make smoke` runs these tests at a small size, and `make bad-links` at their full size. They assert bytes and requests;
`benchmarks/links.py` measures the times. `releases.py` has the cases that need Apache Kafka.
"""
