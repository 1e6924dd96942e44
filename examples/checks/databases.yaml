# yaml-language-server: $schema=../config.schema.json
# Checks that find a server which accepts connections, but does no work. A `tcp` check would pass.
# Log in as an ordinary user, and by the same route as the application.
# `warning_exit_codes: []` is for programs that can call a failure a warning.
enable_local_script_checks: true

checks:
  # This query works on a full disk, so keep a `disk` check too.
  - id: postgres
    name: PostgreSQL answers a query
    args: [psql, -XAtw, "postgresql://monitor@127.0.0.1/shop", -c, select 1]
    # env: { PGPASSWORD: "${file:/etc/rollcall/postgres.password}" }
    warning_exit_codes: []
    interval: 30s
    timeout: 10s

  - id: mariadb
    name: MariaDB answers a query
    args: [mariadb, -h, 127.0.0.1, -u, monitor, -Ne, select 1]
    # env: { MYSQL_PWD: "${file:/etc/rollcall/mariadb.password}" }
    warning_exit_codes: []
    interval: 30s
    timeout: 10s

  # Valkey has valkey-cli. A replica accepts no writes, so use [redis-cli, -e, ping] there.
  - id: redis
    name: Redis accepts writes
    args: [redis-cli, -e, set, rollcall-check, "1", ex, "60"]
    # env: { REDISCLI_AUTH: "${file:/etc/rollcall/redis.password}" }
    interval: 30s
    timeout: 10s

  # Sends no mail. The recipient must be an address that this server accepts.
  - id: smtp
    name: the mail server accepts a recipient
    args:
      - /usr/lib/nagios/plugins/check_smtp
      - --hostname=127.0.0.1
      - --command=MAIL FROM:<>
      - --response=^250
      - --command=RCPT TO:<postmaster@example.org>
      - --response=^250
    warning_exit_codes: []
    interval: 1m
