"""A schema registry with the REST interface of Confluent's. `core` and `formats` decide; the rest does the I/O."""
