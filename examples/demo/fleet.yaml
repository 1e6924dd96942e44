# The demo stores this file on the servers with `rollcall apply`.
fleet_checks:
  # Without `select`, it runs on all hosts.
  - id: clock
    clock: true
    interval: 30s
    warning: 5s
    critical: 1m

targets:
  # The shop from outside, as if it had no agent. Three agents check it, in as many zones as possible.
  - name: shop-url
    from: { spread: zone }
    checks:
      - id: health
        http: http://127.0.0.1:18580/health
        interval: 2s
