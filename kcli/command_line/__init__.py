"""Parses command lines and prints results as Kafka's tools do.

`options` has what all commands share. Kafka's tools use two parsers, which differ in behavior and messages: most are
like `jopt_simple`; storage, cluster, features and a few others like `argparse4j`.
"""
