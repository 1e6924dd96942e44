# An agent that watches another host. TOKEN comes from `docker exec rollcall rollcall join-token create` on the server.
#
#   (umask 077 && echo ROLLCALL_JOIN_TOKEN=TOKEN >.env)
#   docker compose --file agent.yaml up --detach --force-recreate
name: rollcall-agent

services:
  rollcall:
    command: agent --enroll-token-file /run/secrets/join-token --config /etc/rollcall.d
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
    secrets: [join-token]

secrets:
  join-token:
    environment: ROLLCALL_JOIN_TOKEN

volumes:
  data:
