/** What a flood is, and what it knows about the cluster. `floods.ts` lists the floods. */

/** The same on every host, because each host has its own loopback address. */
export const ports = {
  rpc: 8300,
  gossip: 8301,
  remote: 8443,
  http: 8500,
  https: 8501,
  readOnly: 8510,
  statusPage: 8511,
  dns: 8600,
} as const;

export interface Host {
  readonly name: string;
  readonly address: string;
  /** Has the configuration and the tokens of the host in `etc/`, and its data directory in `data/`. */
  readonly home: string;
}

export interface Hosts {
  readonly server: Host;
  /** A running client agent. A flood may attack it, or use its credentials. */
  readonly client: Host;
  /** The client agent whose failed check is timed. Floods leave it alone. */
  readonly witness: Host;
  /** An enrolled client agent that starts during the flood. */
  readonly latecomer: Host;
}

export interface Flood {
  /** The host whose memory is measured. */
  readonly target: 'server' | 'client';
  /**
   * Starts the flood. It runs in a process of its own, which is killed at the end, so it needs no way to
   * stop. If it throws or rejects, the benchmark fails.
   */
  start(target: Host, hosts: Hosts): void | Promise<void>;
}
