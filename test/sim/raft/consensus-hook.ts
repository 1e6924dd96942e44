/**
 * Lets the simulation stand between a whole agent and its Raft node. The agent has no port for that, so this
 * file wraps `Consensus.open`. Processes without a hook are not affected.
 */
import type { Clock } from '../../../proto/runtime/host.ts';
import {
  Consensus,
  type ConsensusLimits,
  type ConsensusPorts,
} from '../../../server/raft/consensus/consensus.ts';

export type ConsensusHook = (
  ports: ConsensusPorts,
  open: (ports: ConsensusPorts, limits: Partial<ConsensusLimits>) => Promise<Consensus>,
) => Promise<Consensus>;

/** By the simulated process, which is the clock of its server. */
export const consensusHooks = new WeakMap<Clock, ConsensusHook>();

const { open } = Consensus;
Consensus.open = (identity, ports, limits) =>
  consensusHooks.get(ports.clock)?.(ports, (...changed) => open(identity, ...changed)) ??
  open(identity, ports, limits);
