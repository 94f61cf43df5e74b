"""Reads the directory of a partition without a broker: segments, indexes, producer snapshots.

`batches` reads a segment batch by batch. `record_spans` and `checked_records` read the records of a batch,
`old_messages` those from before Kafka 0.11, `indexes` the files next to a segment. `content_formats` decodes keys and
values. `segment_text` and `segment_json` print them.
"""
