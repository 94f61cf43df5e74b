"""kcli through a real Kubernetes API server and kubectl: `make kubernetes`."""
