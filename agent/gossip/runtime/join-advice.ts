/**
 * Adds advice to the error message of a failed join. The common mistakes are a different gossip key, and a
 * port that is not the gossip port.
 */

/** The other default ports of rollcall and Consul, each with its purpose. */
const otherPorts: Readonly<Record<number, string>> = {
  8300: 'of RPC between agents and servers',
  8302: 'of gossip between datacenters in Consul',
  8500: 'of the HTTP API',
  8501: 'of the HTTPS API',
  8600: 'of DNS',
};
/** Matches the errors that a join gets from a port that speaks another protocol. */
const foreign = /^(?:invalid response|connection closed without a response)/;

/**
 * Returns `message`, the reason why a join at `port` failed, with advice appended where the cause can be
 * guessed.
 */
export function withJoinAdvice(message: string, port: number, { isEnrolled = false } = {}): string {
  if (message.endsWith('another gossip key'))
    return isEnrolled ? message : `${message}: use the same \`encrypt\` on both`;
  const other = otherPorts[port];
  if (other !== undefined) {
    return `${message}; port ${port} is usually that ${other}: join the gossip port, 8301 by default`;
  }
  return foreign.test(message) ? `${message}; is ${port} its gossip port (ports.serf_lan)?` : message;
}
