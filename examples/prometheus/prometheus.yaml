# Scrapes the servers. If they have `acl:`, add a token with agent:read, node:read and service:read.
global:
  scrape_interval: 15s
rule_files: [rules.yaml]
scrape_configs:
  - job_name: rollcall
    # Agents accept connections from other hosts only with `client_addr` or `addresses.http`.
    # A target is an IP address, the name of the node, or a name in its `http_config.allowed_hosts`.
    static_configs:
      - targets: [server-1:8500, server-2:8500, server-3:8500]
  # All other members: the catalog is also a service discovery in Consul's format.
  #  consul_sd_configs: [{ server: server-1:8500, services: [web] }]
