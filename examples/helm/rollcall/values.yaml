# The guide to this chart is docs/how-to/monitor-kubernetes.md.

# A join token with the role `remote` and a site. A node uses the token only at its first start.
joinToken: ""
# Instead of joinToken: the name of a Secret that has the token under the key `join-token`.
existingSecret: ""

# No public registry has the image. Build it, and push it to your own registry or load it on each node.
image:
  repository: rollcall
  # Default: the version of this chart.
  tag: ""
  pullPolicy: IfNotPresent
# For example: [{name: my-registry}]
imagePullSecrets: []

# The check of nodes and workloads, which one of the agents runs. It also accepts the other keys of a `kubernetes` check.
clusterCheck:
  enabled: true
  # Selects workloads by NAMESPACE/NAME, such as "shop/*". To keep the nodes, leave "*" and use `exclude`.
  pattern: "*"
  exclude: []
  interval: 30s

# The checks that run on each node, by their ids. The agent adds its default checks host-memory, host-load, host-bonds and host-listeners.
checks:
  host-disks:
    name: file systems
    disk: "*"
    # The kubelet keeps unused images until the disk is 85% full, and looks for them every 5 minutes. So a disk is
    # critical only if it stays fuller for 12 runs. The kubelet counts reserved blocks as used, so its figure is never lower.
    warning: 85%
    critical: 86%
    failures_before_warning: 1
    failures_before_critical: 12
    # The mounts of pods and containers come and go, and only root can measure them.
    exclude: ["*/kubelet/*", "*/containerd/*", /var/lib/docker/*, /var/lib/containers/storage/*, /run/*]
    interval: 30s

# Other keys of the agent's configuration.
config:
  # How long a node may stay down after an orderly shutdown, as for a reboot.
  missing_after: 15m

# The port of the agent's HTTP API on 127.0.0.1 of each node. Another program on the node may have the usual port, 8500.
httpPort: 18500
# The folder on each node for the agent's certificate and journal. Each release has the subfolder NAMESPACE/RELEASE.
dataRoot: /var/lib/rollcall-kubernetes

resources:
  requests: { cpu: 10m, memory: 96Mi }
  limits: { memory: 512Mi }

# An upgrade replaces this share of the agents at a time, rounded up, and goes on when they have run for minReadySeconds.
# Dead nodes count toward the share, so a quarter would update no agent while one of three or four nodes is dead.
maxUnavailable: 50%
minReadySeconds: 10

nodeSelector:
  kubernetes.io/os: linux
# With these two values, the agent stays on a node that is tainted or has a full disk.
tolerations: [{ operator: Exists }]
priorityClassName: system-node-critical

# Needed only if the nodes mount /proc with hidepid.
hostPID: false
podSecurityContext:
  # The node's D-Bus talks only to users that the node knows, such as nobody.
  runAsUser: 65534
  runAsGroup: 10001
  fsGroup: 10001
  runAsNonRoot: true
  seccompProfile: { type: RuntimeDefault }
  # The default profiles for containers deny access to the node's D-Bus and files.
  appArmorProfile: { type: Unconfined }
  seLinuxOptions: { type: spc_t }

# Additions to the agent's container, such as the secrets and scripts of your checks.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
