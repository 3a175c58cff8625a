# One shard per pod. Needs Kubernetes 1.33 or later; see docs/application/many-machines.md.
apiVersion: batch/v1
kind: Job
metadata:
  name: holdover-sweep
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  backoffLimitPerIndex: 3
  podFailurePolicy:
    rules:
      # An evicted pod resumes from its checkpoint.
      - action: Ignore
        onPodConditions: [{ type: DisruptionTarget, status: "True" }]
      # A finding would only repeat. Exit code 2 is retried, because it includes an outage of the store.
      - action: FailIndex
        onExitCodes: { operator: In, values: [1] }
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      nodeSelector:
        kubernetes.io/arch: amd64
      hostUsers: false # Required by `procMount: Unmasked`.
      containers:
        - name: sweep
          image: REGISTRY/holdover-sweep:TAG
          args: [sweep, fixed.toml, --seeds=20000, --shard=auto, --jobs=2, "--store=s3://BUCKET/$(JOB_UID)"]
          env:
            - name: HOLDOVER_SHARD_COUNT
              value: "16" # Must equal `completions`.
            - name: JOB_UID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['batch.kubernetes.io/controller-uid']
          envFrom:
            - secretRef:
                name: holdover-store # AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION
          resources:
            requests: { cpu: "2", memory: 2Gi }
            limits: { memory: 4Gi }
          # Each program host creates namespaces and mounts a /proc. In-process hosts need none of this.
          # Nodes with Ubuntu 24.04 or later also need the sysctl kernel.apparmor_restrict_unprivileged_userns=0.
          securityContext:
            seccompProfile: { type: Unconfined }
            appArmorProfile: { type: Unconfined }
            procMount: Unmasked
