/** Adds advice to the error of a join. The common mistakes are another gossip key, and a port that is not for gossip. */

/** Default ports of rollcall and Consul. */
const otherPorts: Readonly<Record<number, string>> = {
  8300: 'of RPC between agents and servers',
  8302: 'of gossip between datacenters in Consul',
  8500: 'of the HTTP API',
  8501: 'of the HTTPS API',
  8600: 'of DNS',
};
/** What other protocols look like to gossip. */
const foreign = /^(?:invalid response|connection closed without a response)/;

/** `message` says why the member at this port could not be joined. */
export function withJoinAdvice(message: string, port: number, { isEnrolled = false } = {}): string {
  if (message.endsWith('another gossip key'))
    return isEnrolled ? message : `${message}: use the same \`encrypt\` on both`;
  const other = otherPorts[port];
  if (other !== undefined) {
    return `${message}; port ${port} is usually that ${other}: join the gossip port, 8301 by default`;
  }
  return foreign.test(message) ? `${message}; is ${port} its gossip port (ports.serf_lan)?` : message;
}
