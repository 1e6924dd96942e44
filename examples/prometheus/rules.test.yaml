# promtool test rules rules.test.yaml
rule_files: [rules.yaml]
evaluation_interval: 15s
tests:
  - name: a failed node is an alert at once, and ends two minutes after it is back
    interval: 15s
    input_series:
      - {
          series: 'rollcall_problem{kind="node", status="failed", node="web-1", instance="s1"}',
          values: "_ 1 1 stale",
        }
      - { series: 'rollcall_raft_is_leader{instance="s1"}', values: "1x20" }
    alert_rule_test:
      - eval_time: 15s
        alertname: RollcallNodeFailed
        exp_alerts:
          - exp_labels: { severity: critical, kind: node, status: failed, node: web-1 }
            exp_annotations:
              summary: Node web-1 has failed
              description: "`rollcall why web-1` shows the evidence."
      - { eval_time: 3m, alertname: RollcallNodeFailed, exp_alerts: [] }
      - { eval_time: 45s, alertname: RollcallNoLeader, exp_alerts: [] }
  - name: a failed site is one alert, and a host that stays down after the site's recovery is another
    interval: 15s
    input_series:
      - { series: 'rollcall_problem{kind="node", status="failed", node="lisbon"}', values: "1 1 stale" }
      - {
          series: 'rollcall_problem{kind="node", status="failed", node="till-1", site="lisbon"}',
          values: "1x20",
        }
      - { series: 'rollcall_site_up{site="lisbon"}', values: "0 0 1x18" }
    alert_rule_test:
      - eval_time: 15s
        alertname: RollcallNodeFailed
        exp_alerts:
          - exp_labels: { severity: critical, kind: node, status: failed, node: lisbon }
            exp_annotations:
              summary: Node lisbon has failed
              description: "`rollcall why lisbon` shows the evidence."
      - eval_time: 3m
        alertname: RollcallNodeFailed
        exp_alerts:
          - exp_labels: { severity: critical, kind: node, status: failed, node: till-1, site: lisbon }
            exp_annotations:
              summary: Node till-1 has failed
              description: "`rollcall why till-1` shows the evidence."
  - name: a critical check is an alert after a minute, missing nodes and services have their own
    interval: 15s
    input_series:
      - series: 'rollcall_problem{kind="check", node="a", check="http", service="web", status="critical"}'
        values: "1x10"
      - series: 'rollcall_problem{kind="node", node="c", status="missing"}'
        values: "1x10"
      - series: 'rollcall_problem{kind="service", service="web", status="critical"}'
        values: "1x10"
    alert_rule_test:
      - { eval_time: 45s, alertname: RollcallCheckCritical, exp_alerts: [] }
      - eval_time: 1m15s
        alertname: RollcallCheckCritical
        exp_alerts:
          - exp_labels:
              { severity: critical, kind: check, node: a, check: http, service: web, status: critical }
            exp_annotations:
              summary: http on a is critical
              description: "`rollcall checks http` shows its output."
      - eval_time: 15s
        alertname: RollcallNodeMissing
        exp_alerts:
          - exp_labels: { severity: critical, kind: node, node: c, status: missing }
            exp_annotations: { summary: Node c was shut down and has not returned }
      - eval_time: 1m15s
        alertname: RollcallServiceCritical
        exp_alerts:
          - exp_labels: { severity: critical, kind: service, service: web, status: critical }
            exp_annotations: { summary: Service web has too few healthy instances }
  - name: no leader, and also no server that answers, is an alert
    interval: 15s
    input_series:
      - { series: 'rollcall_raft_is_leader{instance="s1"}', values: "1 0 0 0 0 0 stale" }
    alert_rule_test:
      - { eval_time: 15s, alertname: RollcallNoLeader, exp_alerts: [] }
      - &no_leader
        eval_time: 1m30s
        alertname: RollcallNoLeader
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "The servers have no leader: failures are not recorded"
              description: "`rollcall operator raft list-peers --stale` lists the servers."
      - { <<: *no_leader, eval_time: 5m }
  - name: one of three servers is gone; a single server is not a problem
    interval: 1m
    input_series:
      - { series: 'rollcall_servers_failure_tolerance{job="live", instance="s1"}', values: "0x10" }
      - { series: 'rollcall_server_healthy{job="live", instance="s1", server="s1"}', values: "1x10" }
      - { series: 'rollcall_server_healthy{job="live", instance="s1", server="s2"}', values: "0x10" }
      - { series: 'rollcall_servers_failure_tolerance{job="dev", instance="dev"}', values: "0x10" }
      - { series: 'rollcall_server_healthy{job="dev", instance="dev", server="dev"}', values: "1x10" }
    alert_rule_test:
      - eval_time: 6m
        alertname: RollcallNoRedundancy
        exp_alerts:
          - exp_labels: { severity: warning, job: live }
            exp_annotations:
              summary: "No server may fail now: the next failure stops all writes"
      - eval_time: 6m
        alertname: RollcallServerUnhealthy
        exp_alerts:
          - exp_labels: { severity: warning, job: live, server: s2 }
            exp_annotations: { summary: Server s2 is unhealthy }
  - name: a receiver that fails, a subscriber that is behind, and an agent without servers
    interval: 1m
    input_series:
      - { series: 'rollcall_receiver_reachable{receiver="pager"}', values: "0x20" }
      - { series: 'rollcall_notifications_failed_total{receiver="pager"}', values: "0x10 1x10" }
      - { series: 'rollcall_cursor_lag{cursor="audit"}', values: "5000x20" }
      - { series: 'rollcall_server_connected{instance="web-1"}', values: "0x20" }
    alert_rule_test:
      - eval_time: 16m
        alertname: RollcallReceiverUnreachable
        exp_alerts:
          - exp_labels: { severity: critical, receiver: pager }
            exp_annotations:
              summary: Notifications to pager fail
              description: "`rollcall notify status` shows the last error."
      - eval_time: 16m
        alertname: RollcallNotificationsLost
        exp_alerts:
          - exp_labels: { severity: critical, receiver: pager }
            exp_annotations: { summary: Notifications to pager were given up }
      - eval_time: 16m
        alertname: RollcallSubscriberBehind
        exp_alerts:
          - exp_labels: { severity: warning, cursor: audit }
            exp_annotations: { summary: The subscriber audit is 5000 events behind }
      - eval_time: 16m
        alertname: RollcallAgentDisconnected
        exp_alerts:
          - exp_labels: { severity: warning, instance: web-1 }
            exp_annotations:
              summary: The agent at web-1 reaches no server
              description: "`rollcall doctor` on that host looks for the cause."
  - name: alerts and their waits outlast ten minutes without a leader, and end when the next leader says so
    interval: 1m
    input_series:
      - series: 'up{job="r", instance="s1"}'
        values: "1x4 0x25"
      - series: 'rollcall_problems{job="r", instance="s1", severity="critical"}'
        values: "1x4 stale"
      - series: 'rollcall_problems{job="r", instance="s2", severity="critical"}'
        values: "_x15 1x4 0x10"
      - series: 'rollcall_problem{job="r", instance="s1", kind="check", node="a", check="http", status="critical"}'
        values: "1x4 stale"
      - series: 'rollcall_problem{job="r", instance="s2", kind="check", node="a", check="http", status="critical"}'
        values: "_x15 1x4 stale"
      - series: 'rollcall_problem{job="r", instance="s1", kind="check", node="a", check="disk", status="warning"}'
        values: "1x4 stale"
      - series: 'rollcall_problem{job="r", instance="s2", kind="check", node="a", check="disk", status="warning"}'
        values: "_x15 1x4 stale"
      - series: 'rollcall_server_healthy{job="r", instance="s1", server="s3"}'
        values: "0x4 stale"
      - series: 'rollcall_server_healthy{job="r", instance="s2", server="s3"}'
        values: "_x15 0x4 1x10"
      - series: 'rollcall_receiver_reachable{job="r", instance="s1", receiver="pager"}'
        values: "0x4 stale"
      - series: 'rollcall_receiver_reachable{job="r", instance="s2", receiver="pager"}'
        values: "_x15 0x4 1x10"
    promql_expr_test:
      # The number of evaluations, 15 s apart, in which each alert has fired from minute 11 to minute 19.
      - expr: sum by (alertname) (count_over_time(ALERTS{alertstate="firing", job="r"}[8m1s]))
        eval_time: 19m
        exp_samples:
          - { labels: '{alertname="RollcallCheckCritical"}', value: 33 }
          - { labels: '{alertname="RollcallCheckWarning"}', value: 33 }
          - { labels: '{alertname="RollcallServerUnhealthy"}', value: 33 }
          - { labels: '{alertname="RollcallReceiverUnreachable"}', value: 33 }
      - { expr: 'ALERTS{job="r"}', eval_time: 23m, exp_samples: [] }
  - name: two servers that both report for a moment cause one alert, and a short problem causes none
    interval: 15s
    input_series:
      - series: 'up{job="r", instance="s1"}'
        values: "1x20"
      - series: 'rollcall_problems{job="r", instance="s1"}'
        values: "1x4 stale"
      - series: 'rollcall_problems{job="r", instance="s2"}'
        values: "_x3 1x17"
      - series: 'rollcall_problem{job="r", instance="s1", kind="service", service="web"}'
        values: "1x4 stale"
      - series: 'rollcall_problem{job="r", instance="s2", kind="service", service="web"}'
        values: "_x3 1x17"
      - series: 'rollcall_problem{job="r", instance="s1", kind="service", service="blip"}'
        values: "_x3 1 1 stale"
    alert_rule_test:
      - &one_alert
        eval_time: 1m
        alertname: RollcallServiceCritical
        exp_alerts:
          - exp_labels: { severity: critical, job: r, kind: service, service: web }
            exp_annotations: { summary: Service web has too few healthy instances }
      - { <<: *one_alert, eval_time: 2m }
