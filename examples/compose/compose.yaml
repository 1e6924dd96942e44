# A server that watches its host. See docs/how-to/run-in-a-container.md.
#
#   docker compose up --detach
#   docker exec rollcall cat /var/lib/rollcall/operator.token   # after a few seconds
#
# Log in with that token at http://127.0.0.1:8500/ui. On another computer, first run: ssh -L 8500:127.0.0.1:8500 HOST
name: rollcall

services:
  rollcall:
    command: agent --init --config /etc/rollcall.d
    image: rollcall
    # No registry has this image. If it is missing, Compose builds it from the result of `npm run package -- deb`.
    pull_policy: never
    build:
      context: ../../dist/package
      dockerfile: ../../agent/package/Containerfile
    container_name: rollcall
    restart: unless-stopped
    # Checks and other hosts use the host's addresses. The web page and the API listen only on its loopback address.
    network_mode: host
    # The host's systemd answers only users that it knows, such as nobody (65534).
    user: "65534:10001"
    # For a `container` check: the group from `stat -c %g /var/run/docker.sock`. Whoever can use that socket can become root.
    # group_add: ["GROUP_ID"]
    cap_drop: [ALL]
    # The default rules of AppArmor and SELinux keep a container from asking systemd.
    security_opt: [no-new-privileges, apparmor=unconfined, label=disable]
    environment:
      ROLLCALL_HOST_ROOT: /host
    volumes:
      - /:/host:ro,rslave
      - data:/var/lib/rollcall
      - ./server.d:/etc/rollcall.d:ro
    # One of several servers moves its agents to the others before it stops.
    stop_grace_period: 10m

volumes:
  data:
