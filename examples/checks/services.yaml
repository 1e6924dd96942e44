# yaml-language-server: $schema=../config.schema.json
# A service with checks. The default id of a check is `service:ID`, or `service:ID:1`, `service:ID:2` … if there are several.
services:
  - name: shop
    port: 8080
    tags: [v2, primary]
    meta:
      team: checkout
    checks:
      - id: shop-http
        # Not `tcp`, which passes behind a published port of Docker although the program is dead.
        http: http://127.0.0.1:8080/health
        interval: 5s
        # For routes and silences of notifications.
        labels: { team: checkout }
      - id: shop-worker
        name: the worker sends heartbeats
        # Critical unless the worker sends PUT /v1/agent/check/pass/shop-worker at least every 30 s.
        ttl: 30s
        # Removes the service after a whole day in critical status.
        deregister_critical_service_after: 24h
        # While the shop does not answer, a missing heartbeat is not notified as well.
        depends_on: [{ check: shop-http }]
