/** Whether this process runs in the container image of rollcall. The Containerfile sets the variable. */
export function isInImage(): boolean {
  return process.env.ROLLCALL_IMAGE === '1';
}

/**
 * Returns what to put before a path of the host: the value of `host_root`, or '' if the agent watches the
 * system in which it runs.
 */
export function prefixOf(hostRoot: string | null): string {
  return hostRoot === null || hostRoot === '/' ? '' : hostRoot;
}

/** The socket of D-Bus, as a path of the host. */
export const busSocket = '/run/dbus/system_bus_socket';

/** Returns the variables with which `systemctl` asks the systemd of the host that is mounted at `root`. */
export function systemctlVariables(root: string): Record<string, string> {
  if (root === '') return {};
  return {
    DBUS_SYSTEM_BUS_ADDRESS: `unix:path=${root}${busSocket}`,
    SYSTEMCTL_FORCE_BUS: '1',
    // With the PIDs of the host, process 1 has another root folder, which systemctl takes for a chroot.
    SYSTEMD_IGNORE_CHROOT: '1',
  };
}
