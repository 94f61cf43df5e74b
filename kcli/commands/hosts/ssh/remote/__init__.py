"""The agent: `ssh/session.py` sends these modules to another host, and runs them with the Python there.

So they may only import the standard library and each other. Every request can be repeated. When the session ends, the
agent finishes the present request, and ends.
"""
