"""Manifests: read them, compare them with a cluster, and apply them. For `kcli manifest`, and --manifest of others."""
