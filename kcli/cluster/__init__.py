"""Local servers and clusters: directories, processes, ports and certificates.

`local_cluster` and `node_directory` are the files, `nodes` starts and stops, `membership` creates and changes clusters.
"""
