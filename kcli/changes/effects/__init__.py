"""What a change does to records and to their consumers, for the previews and prompts of all tools and of manifests.

An effect is none, some or unknown, and an unknown effect prompts as a known effect does. The change itself needs none
of these reads, so a caller makes them only if it shows their result, and a failed read stops nothing. Each function
reads all its topics together.
"""
