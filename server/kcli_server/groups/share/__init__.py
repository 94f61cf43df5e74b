"""Share groups of KIP-932: membership, and which partitions each member reads. Members may share a partition."""
