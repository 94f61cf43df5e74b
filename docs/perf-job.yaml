# Three pods that produce to one topic at the same time. guides/measuring.md shows how to run it and merge the results.
# This example matches Kubernetes' schemas, but is untested on a real Kubernetes cluster.
apiVersion: batch/v1
kind: Job
metadata:
  name: kcli-perf
spec:
  parallelism: 3
  completions: 3
  # A failed pod is not replaced, because it would start late, and the others keep running (Kubernetes 1.29 or later).
  completionMode: Indexed
  backoffLimitPerIndex: 0
  template:
    metadata:
      labels:
        app: kcli-perf
    spec:
      restartPolicy: Never
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: kcli-perf
      containers:
        - name: kcli
          # Build the image from kcli's Dockerfile, and push it to your registry.
          image: registry.example.com/kcli:latest
          # The pod's log has only the JSON result. `kubectl describe pod` shows its warnings and errors.
          command: [sh, -c, 'exec kcli "$@" 2>/dev/termination-log', kcli]
          args: [perf, produce, load, --duration, 60s, --warmup-time, 10s, --throughput, 20MB/s, --start-at, "$(START_AT)", --json]
          env:
            - name: KCLI_BOOTSTRAP_SERVER
              value: kafka-1:9092
            - name: START_AT
              value: now
          resources:
            # One core for each of --producers. A CPU limit would add its throttling to the latency.
            requests:
              cpu: "1"
              memory: 256Mi
