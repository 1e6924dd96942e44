/** The start of the names of Serf's own queries. The HTTP API needs it without the gossip core. */
export const internalPrefix = '_serf_';
