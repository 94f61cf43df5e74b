"""Record batches (magic 2): headers, records, checks, control batches, compression."""

from kcli_protocol import kernels

__path__.insert(0, kernels.build_directory())
