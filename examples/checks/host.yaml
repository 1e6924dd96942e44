# yaml-language-server: $schema=../config.schema.json
# Checks of the host that run no program. `warning` and `critical` are thresholds and have defaults.
# Run one now with `rollcall check test host.yaml#disk-root`.
checks:
  - id: disk-root
    name: root file system has room
    disk: /
    warning: 80% # used
    critical: 95%
    interval: 1m

  - id: memory
    name: memory is available
    memory: true
    warning: 98% # equal to critical, so there is no warning
    critical: 98%
    interval: 30s

  - id: load
    name: load is normal
    load: 5 # over 5 minutes, per processor
    warning: 2
    critical: 8
    interval: 1m

  - id: sshd
    name: sshd runs
    process: sshd
    interval: 30s

  - id: last-backup
    name: last night's backup was written
    file_age: /var/backups/latest.dump
    warning: 26h
    critical: 50h
    interval: 10m

  - id: home
    name: the website answers
    http: https://www.example.org/
    interval: 30s
    failures_before_critical: 2

  - id: certificate
    name: the certificate is renewed in time
    # A warning at 21 days or a quarter of the lifetime, critical at 7 days or a tenth, whichever is less.
    tls: www.example.org:443
    interval: 10m
    recovery_interval: 20s
    failures_before_critical: 2
    depends_on: [{ check: home }] # an outage of the website is notified only once
