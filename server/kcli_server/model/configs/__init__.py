"""Configs of topics, brokers, groups and client metrics: names, types, valid values and descriptions.

Import only the modules that you need (`topic`, `broker`, `effective` ...): the tables of broker configs are long, and
kcli needs only the table of topic configs.
"""
