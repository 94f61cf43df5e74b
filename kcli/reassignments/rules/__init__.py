"""Pure rules that planners and runs share: whether a plan fits a cluster, and which order is safe."""
