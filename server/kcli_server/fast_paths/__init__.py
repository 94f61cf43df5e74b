"""Fast paths: shorter code for the most frequent requests.

Each fast path has the same result as the normal code, or does nothing.

`fast.paths.off` switches each one off. docs/internals/fast-paths.md says what each gains.
"""
