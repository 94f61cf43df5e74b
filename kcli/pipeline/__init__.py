"""A pipelined producer and fetcher on non-blocking sockets, for the console and performance tools.

Messages, record batches and compression come from `kcli_protocol`. Code that repeats some of it here does so for speed,
and says how much it gains. From the bottom up:

    api_versions                              which requests are used, in which versions
    broker_connection, idle_connections       one connection; closing unused ones
    topology, network, meter                  partition leaders; the event loop over all connections; metrics
    produce_request, fetch_request            the two requests that carry record batches
    encoding, decoding, message_sets          records <-> batches; message formats from before Kafka 0.11
    visible_batches                           which batches a consumer may see
    batch_data_size, fetched_counts           bytes of keys and values in a batch; reading or counting fetched records
    partition_queue, partitioner              order, sequence numbers and retries of a partition (pure); choosing one
    producer_id, available_partitions         producer ids; partitions with leaders
    partition_sender, sender, producer        sending batches
    batch_producer                            sending closed batches, also as an earlier producer
    txn/                                      transactions
    offset_lookup, fetcher, topic_subscription  offsets by timestamp; fetching; which partitions to read
    group/, shares/                           members of consumer groups and share groups
    client_settings, known_settings           Kafka's client settings
    stop_signals, nonblocking_output          ending in order after a signal; output to slow readers
"""
