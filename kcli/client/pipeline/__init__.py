"""The event loop on which producers and consumers run: non-blocking connections, metadata and configs."""
