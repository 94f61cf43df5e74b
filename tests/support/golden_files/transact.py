"""Runs one transaction with librdkafka, for the golden records of the tools that inspect transactions.

`python -m tests.support.golden_files.transact HOST:PORT commit|abort|open ID TOPIC COUNT` writes COUNT records to
partition 0. `open` exits without ending the transaction, which may stay open for ten minutes.
"""

import os
import sys

import confluent_kafka

CALL_S, TIMEOUT_MS = 30, 600_000


def main() -> None:
    bootstrap, end, name, topic, count = sys.argv[1:]
    configs = {"bootstrap.servers": bootstrap, "transactional.id": name, "transaction.timeout.ms": TIMEOUT_MS}
    producer = confluent_kafka.Producer(configs)
    producer.init_transactions(CALL_S)
    producer.begin_transaction()
    for number in range(int(count)):
        producer.produce(topic, f"{name}-{number}", partition=0)
    assert producer.flush(CALL_S) == 0, "the broker does not take the records"
    if end == "commit":
        producer.commit_transaction(CALL_S)
    elif end == "abort":
        producer.abort_transaction(CALL_S)
    else:
        os._exit(0)  # exit without aborting the transaction


if __name__ == "__main__":
    main()
