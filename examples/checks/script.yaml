# yaml-language-server: $schema=../config.schema.json
# Script checks. Exit code 0 is passing, and every other one is critical, except for the warning of a Nagios plugin. Standard output becomes
# the output of the check. `args` runs without a shell.
#
# Script checks are disabled by default. This enables those in configuration files, but not those of API clients.
enable_local_script_checks: true

checks:
  - id: disk-nagios
    name: root file system has room
    args: [/usr/lib/nagios/plugins/check_disk, -w, 20%, -c, 10%, -p, /]
    interval: 1m
    timeout: 10s # default: 30s; then the script and its child processes are killed

  - id: backup
    name: last night's backup is there
    args: [/bin/sh, -c, 'find /var/backups -name "*.dump" -mtime -1 | grep -q .']
    interval: 1h
