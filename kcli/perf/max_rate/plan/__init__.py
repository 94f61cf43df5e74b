"""The decisions of `kcli perf max`.

search      which rate to try next, for how long, and with how many producers
timeline    counts what happens during a step
judging     whether a step has met the limit
bottleneck  what has limited the rate
"""
