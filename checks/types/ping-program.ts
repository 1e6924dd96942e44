/** What the `icmp` check, and the agent's test at its start, need to know about the host's `ping` program. */

/** What the ping programs of iputils, BusyBox and GNU print if they may not open a socket. */
export const notPermitted =
  /socket: (Operation not permitted|Permission denied)|are you root|Lacking privilege/;

/**
 * The command that starts ping without the capability that its file asks for. Debian and Ubuntu give the file
 * CAP_NET_RAW, and the kernel refuses with EPERM to start such a file in a service without capabilities, unless systemd
 * has mounted it with `nosuid`. The dynamic loader ignores the capabilities of the file.
 */
export const pingThroughLoader = [
  process.arch === 'arm64' ? '/lib/ld-linux-aarch64.so.1' : '/lib64/ld-linux-x86-64.so.2',
  '/bin/ping',
] as const;
