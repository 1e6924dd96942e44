# Configuration of this agent. Every .yaml, .yml, .json and .hcl file in this folder is read. Test changes with
# `sudo rollcall validate /etc/rollcall.d`, then apply them with `sudo systemctl reload rollcall`.
# All keys: /usr/lib/rollcall/docs/reference/configuration.md

# `rollcall init` and `rollcall enroll` write enrollment.yaml. The keys below are only for a cluster that you set up by hand.

# One or more servers. Gossip finds the others.
retry_join: []
# retry_join: [server-1.example, server-2.example]

# On each of three or five servers; see also /etc/default/rollcall.
# server: true
# bootstrap_expect: 3

# The address at which other hosts reach this one. Default: that of the route to the servers; see /usr/lib/rollcall/docs/reference/networks.md.
# advertise_addr: 203.0.113.7

# The gossip key, from `rollcall keygen`, in the file /etc/credstore/rollcall.encrypt:
# encrypt: ${file:/run/credentials/rollcall.service/rollcall.encrypt}
