# Alerts for Prometheus. Scraping the servers is enough: the leader has the state of all nodes and checks.
# Use either these rules or the `notify:` block of the servers for nodes and checks, or each failure is notified twice.
groups:
  - name: rollcall-failures
    rules:
      - alert: RollcallNodeFailed
        # A failed site is one alert. Its hosts have the label `site`, and are left out.
        expr: rollcall_problem{kind="node", status="failed"} == 1 unless on (site) rollcall_site_up == 0
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.node }} has failed"
          description: "`rollcall why {{ $labels.node }}` shows the evidence."
      - alert: RollcallNodeMissing
        expr: rollcall_problem{kind="node", status="missing"} == 1
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.node }} was shut down and has not returned"
      - alert: RollcallServiceCritical
        expr: rollcall_problem{kind="service"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Service {{ $labels.service }} has too few healthy instances"
      - alert: RollcallCheckCritical
        expr: rollcall_problem{kind="check", status=~"critical|stale"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.check }} on {{ $labels.node }} is {{ $labels.status }}"
          description: "`rollcall checks {{ $labels.check }}` shows its output."
      - alert: RollcallCheckWarning
        expr: rollcall_problem{kind="check", status="warning"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.check }} on {{ $labels.node }} has been warning for 10 minutes"
  - name: rollcall-servers
    rules:
      - alert: RollcallNoLeader
        # Without a leader no event is recorded and nobody is notified by rollcall itself.
        expr: (max(rollcall_raft_is_leader) or vector(0)) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The servers have no leader: failures are not recorded"
          description: "`rollcall operator raft list-peers --stale` lists the servers."
      - alert: RollcallNoRedundancy
        expr: rollcall_servers_failure_tolerance == 0 and on (instance) count by (instance) (rollcall_server_healthy) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "No server may fail now: the next failure stops all writes"
      - alert: RollcallServerUnhealthy
        expr: rollcall_server_healthy == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Server {{ $labels.server }} is unhealthy"
  - name: rollcall-delivery
    rules:
      - alert: RollcallAgentDisconnected
        expr: rollcall_server_connected == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The agent at {{ $labels.instance }} reaches no server"
          description: "`rollcall doctor` on that host looks for the cause."
      - alert: RollcallSubscriberBehind
        expr: rollcall_cursor_lag > 1000
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The subscriber {{ $labels.cursor }} is {{ $value }} events behind"
      - alert: RollcallReceiverUnreachable
        expr: rollcall_receiver_reachable == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Notifications to {{ $labels.receiver }} fail"
          description: "`rollcall notify status` shows the last error."
      - alert: RollcallNotificationsLost
        expr: increase(rollcall_notifications_failed_total[15m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "Notifications to {{ $labels.receiver }} were given up"
