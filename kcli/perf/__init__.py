"""Measured runs: what the performance tools share, on top of the pipeline.

payloads                 the contents of records
producer_run             one process that writes, measured
parallel_producers       several processes that write
consumer_run             one process that reads, measured
kafka_python             the producer's and the consumer's run with kafka-python; client_option chooses it
share_consumer_run       share consumers, measured
latency_run              one record at a time, written and read back
produce_and_consume_run  one process that writes and reads at once
limits, limit_options    what a run has to achieve
disk_use, disk_check     how much a run writes, and whether that fits
progress                 the output during a run
machine                  the machine and versions of a result
json_results             the JSON result of a run
plot                     a picture of a run
kafka_metrics            measurements under the names of Kafka's metrics
"""
