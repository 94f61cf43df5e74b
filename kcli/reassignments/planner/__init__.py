"""The planners, which decide where replicas should be, and the previews of their plans, as pure functions."""
