# A client agent with a service and two checks.
node_name: web-1
datacenter: demo
bind_addr: 127.0.0.1
client_addr: 127.0.0.1
ports:
  serf_lan: 18314
  http: 18504
  dns: 18604
retry_join: ["127.0.0.1:18311", "127.0.0.1:18312", "127.0.0.1:18313"]
log_level: warn

# Script checks are disabled by default. This enables those in configuration files, but not those of API clients.
enable_local_script_checks: true

services:
  - name: shop
    port: 18580
    tags: [demo, http]
    check:
      name: shop answers
      http: http://127.0.0.1:18580/health
      interval: 1s
      timeout: 500ms

checks:
  # Exit code 0 is passing, 1 is a warning here, and anything else is critical; standard output becomes the output of the check.
  - id: disk-root
    name: root file system has room
    args:
      - /bin/sh
      - -c
      - |
        used=$(df -P / | awk 'NR == 2 { sub("%", "", $5); print $5 }')
        echo "$used % of / is used"
        if [ "$used" -ge 99 ]; then exit 2; elif [ "$used" -ge 97 ]; then exit 1; fi
    warning_exit_codes: [1]
    interval: 5s
    timeout: 2s

# Published at /status.
status_page:
  title: Demo status
  groups:
    - name: Website
      services:
        - { service: shop, name: Online shop }
