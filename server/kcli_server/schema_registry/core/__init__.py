"""The decisions of the schema registry; pure. A request and the state give a response, and records to append."""
