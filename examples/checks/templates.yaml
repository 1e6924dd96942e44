# yaml-language-server: $schema=../config.schema.json
# Defaults, templates and loops. `rollcall config explain -c templates.yaml` prints the resulting definitions.

# Applies to all checks that do not set the key, including checks of services.
defaults:
  check:
    interval: 30s
    timeout: 3s

templates:
  # `${name}` is replaced by the parameter from `with`. A value that is only `${name}` keeps its type, so `port` is a number.
  # Write `$${` for a literal `${`.
  web:
    parameters:
      path: /health # default value; `name` and `port` have none and are required
    service:
      name: ${name}
      port: ${port}
      check:
        http: http://127.0.0.1:${port}${path}

services:
  - use: web
    with: { name: catalogue, port: 8082 }
  - use: web
    with: { name: blog, port: 8081, path: /up }
    tags: [static] # other keys are added to the template or override it

checks:
  # One check for each value.
  - for_each: [printer-1.example.org, printer-2.example.org]
    id: port-${each}
    name: ${each} takes connections
    tcp: ${each}:9100

  # One check for each key and value.
  - for_each:
      search: http://127.0.0.1:8083/health
      images: http://127.0.0.1:8084/health
    id: ${key}
    name: ${key} answers
    http: ${value}
    interval: 5s
