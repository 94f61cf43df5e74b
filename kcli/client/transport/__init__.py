"""Connections to brokers, below the Kafka protocol: sockets, deadlines, parallel attempts, and a trace of requests.

Every start of kcli imports `request_trace`: this file must import nothing.
"""
