# A client agent without local checks. It checks the target of fleet.yaml, because no other agent is in its zone.
# `npm run demo -- --script` kills it.
node_name: web-2
datacenter: demo
node_meta: { zone: b }
bind_addr: 127.0.0.1
client_addr: 127.0.0.1
ports:
  serf_lan: 18315
  http: 18505
  dns: 18605
retry_join: ["127.0.0.1:18311", "127.0.0.1:18312", "127.0.0.1:18313"]
log_level: warn
