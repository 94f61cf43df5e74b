"""The agent: `ssh/session.py` sends these modules to another host, and runs them with the Python there.

These modules may therefore import only the standard library and each other, and they keep to Python 3.11.
Every request can be repeated. When the session ends, the agent finishes the current request and exits.
"""
