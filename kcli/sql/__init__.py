"""The query engine of `kcli sql`, on top of DuckDB.

For each statement, `plan` finds the topics, columns and records that it needs, `topic_reading` reads them into a
temporary database, and `results` prints what DuckDB returns.
"""
