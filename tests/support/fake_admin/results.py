"""Lets a fake Admin handle a call about several brokers or groups one by one."""

from kcli.errors import BrokerError, Unreachable


def result_of_each(keys, handle):
    """Return the result of `handle` for each key, or the error that it raises."""
    results = {}
    for key in sorted(keys):
        try:
            results[key] = handle(key)
        except (BrokerError, Unreachable) as error:
            results[key] = error
    return results
