# Alerts for Prometheus. Scraping the servers is enough: the leader has the state of all nodes and checks.
# Use either these rules or the `notify:` block of the servers for nodes and checks, or each failure is notified twice.
#
# Only the leader reports the state of the cluster. So that a change of leader ends no alert and restarts no `for`, the
# alerts use recorded series. These have no label `instance`, and keep their last values while no leader reports.
# `keep_firing_for`, which needs Prometheus 2.42, gives a new leader time to notice a failure itself.
# Give each cluster its own `job`.
groups:
  - name: rollcall-failures
    rules:
      # A failed site is one alert. Its hosts have the label `site`, and are left out.
      - record: rollcall:problem
        expr: >-
          max without (instance) (
            rollcall_problem unless (rollcall_problem{status="failed"} and on (job, site) rollcall_site_up == 0)
          )
          or (rollcall:problem and on (job) (up unless on (job) rollcall_problems))
      - alert: RollcallNodeFailed
        expr: rollcall:problem{kind="node", status="failed"} == 1
        keep_firing_for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.node }} has failed"
          description: "`rollcall why {{ $labels.node }}` shows the evidence."
      - alert: RollcallNodeMissing
        expr: rollcall:problem{kind="node", status="missing"} == 1
        keep_firing_for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.node }} was shut down and has not returned"
      - alert: RollcallServiceCritical
        expr: rollcall:problem{kind="service"} == 1
        for: 1m
        keep_firing_for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Service {{ $labels.service }} has too few healthy instances"
      - alert: RollcallCheckCritical
        expr: rollcall:problem{kind="check", status=~"critical|stale"} == 1
        for: 1m
        keep_firing_for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.check }} on {{ $labels.node }} is {{ $labels.status }}"
          description: "`rollcall checks {{ $labels.check }}` shows its output."
      - alert: RollcallCheckWarning
        expr: rollcall:problem{kind="check", status="warning"} == 1
        for: 10m
        keep_firing_for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.check }} on {{ $labels.node }} has been warning for 10 minutes"
  - name: rollcall-servers
    rules:
      - record: rollcall:servers_failure_tolerance
        expr: >-
          max without (instance) (rollcall_servers_failure_tolerance)
          or (rollcall:servers_failure_tolerance and on (job) (up unless on (job) rollcall_problems))
      - record: rollcall:server_healthy
        expr: >-
          max without (instance) (rollcall_server_healthy)
          or (rollcall:server_healthy and on (job) (up unless on (job) rollcall_problems))
      - alert: RollcallNoLeader
        # Without a leader no event is recorded and nobody is notified by rollcall itself.
        expr: (max(rollcall_raft_is_leader) or vector(0)) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The servers have no leader: failures are not recorded"
          description: "`rollcall operator raft list-peers --stale` lists the servers."
      - alert: RollcallNoRedundancy
        expr: rollcall:servers_failure_tolerance == 0 and count without (server) (rollcall:server_healthy) > 1
        for: 5m
        keep_firing_for: 2m
        labels: { severity: warning }
        annotations:
          summary: "No server may fail now: the next failure stops all writes"
      - alert: RollcallServerUnhealthy
        expr: rollcall:server_healthy == 0
        for: 5m
        keep_firing_for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Server {{ $labels.server }} is unhealthy"
  - name: rollcall-delivery
    rules:
      - record: rollcall:cursor_lag
        expr: >-
          max without (instance) (rollcall_cursor_lag)
          or (rollcall:cursor_lag and on (job) (up unless on (job) rollcall_problems))
      - record: rollcall:receiver_reachable
        expr: >-
          max without (instance) (rollcall_receiver_reachable)
          or (rollcall:receiver_reachable and on (job) (up unless on (job) rollcall_problems))
      - alert: RollcallAgentDisconnected
        expr: rollcall_server_connected == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The agent at {{ $labels.instance }} reaches no server"
          description: "`rollcall doctor` on that host looks for the cause."
      - alert: RollcallSubscriberBehind
        expr: rollcall:cursor_lag > 1000
        for: 15m
        keep_firing_for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The subscriber {{ $labels.cursor }} is {{ $value }} events behind"
      - alert: RollcallReceiverUnreachable
        expr: rollcall:receiver_reachable == 0
        for: 2m
        keep_firing_for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Notifications to {{ $labels.receiver }} fail"
          description: "`rollcall notify status` shows the last error."
      - alert: RollcallNotificationsLost
        expr: max without (instance) (increase(rollcall_notifications_failed_total[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: "Notifications to {{ $labels.receiver }} were given up"
