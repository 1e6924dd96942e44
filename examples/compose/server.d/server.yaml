# The server reads all .yaml files of this folder. After a change, run `docker compose restart`.
log_level: info

# Watches all containers of this host. It needs `group_add` in compose.yaml.
# checks:
#   - {id: containers, container: "*", interval: 30s}

# Kubernetes nodes and hosts behind NAT connect to the remote port. Use a name or address at which they reach this host.
# ports: {remote: 8443}
# remote: {advertise_url: "https://rollcall.example.com:8443"}
