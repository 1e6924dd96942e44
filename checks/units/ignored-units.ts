/** Decides which systemd units a pattern leaves out, because nobody would repair them. */

const ignoredNames = [
  // Devices and slices cannot fail. A scope holds the processes of one login, command or container.
  /\.(?:device|slice|scope)$/,
  // Named after the id of a container: its mounts, and the units in which Podman runs health probes.
  /[0-9a-f]{64}/,
  // A command of `systemd-run` to which nobody has given a name.
  /^run-(?:u\d+|r[0-9a-f]{32}|p\d+-i\d+)\./,
  // One network connection, named after both addresses. A failed unit of this kind outlives its socket.
  /@\d+-.+:\d+-.+:\d+\.service$/,
];

export function hasIgnoredName(name: string): boolean {
  return ignoredNames.some((pattern) => pattern.test(name));
}

/** Returns the socket that has started this service, provided that the socket exists and has `Accept=yes`. */
export function possibleSocketOf(name: string): string | undefined {
  const prefix = /^(.+)@\d+(?:-.+)?\.service$/.exec(name)?.[1];
  return prefix && `${prefix}.socket`;
}
