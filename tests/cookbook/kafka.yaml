topics:
  orders: {partitions: 2, replicas: 3, min.insync.replicas: 2}
  payments: {partitions: 1, replicas: 3, min.insync.replicas: 2}
  users: {partitions: 1, replicas: 3, cleanup.policy: compact, delete.retention.ms: 0}
  events: {partitions: 1, replicas: 3, retention.ms: 1h}
