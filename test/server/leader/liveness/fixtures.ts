/** Observations, and a leader of three servers whose pings the test controls. */

import type { Observation } from '../../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../../proto/runtime/host.ts';
import type { LivenessContext } from '../../../../server/leader/liveness/context.ts';
import { FakeGossip, silent } from '../../fakes.ts';
import { type FsmHarness, identityOf } from '../../fsm-harness.ts';

/** By default, db-1 has just seen the node fail. */
export function observed(node: string, fields: Partial<Observation> = {}): Observation {
  return {
    node,
    nodeId: `id-${node}`,
    incarnation: 1,
    state: 'failed',
    fromAgoMs: 0,
    observer: 'db-1',
    evidence: null,
    ...fields,
  };
}

/** A node answers all servers while `gossip` has it as alive. */
export function contextOf(clock: Clock, harness: FsmHarness, gossip = new FakeGossip()): LivenessContext {
  return {
    name: 's1',
    datacenter: 'dc1',
    clock,
    gossip,
    logger: silent,
    hasAccessControl: false,
    limits: {},
    clusterMs: () => clock.nowMs(),
    state: () => harness.fsm.state,
    propose: async (body) => void harness.commit(body),
    isAfterRestart: () => true,
    isElectionLogged: () => true,
    runHistory: async () => ({ recordedForMs: 0, gaps: [] }),
    reportToLeader: async () => {},
    chargeNode() {},
    voters: () => ['s1', 's2', 's3'],
    testPorts: async () => ({ gossipTcp: true, gossipUdp: true, rpc: true }),
    contacts: async (server) => ({ server, upMs: 0, contacts: [], leaving: [] }),
    probe: async (server, { node, nodeId }) => {
      const result = gossip.member(node)?.id === nodeId ? await gossip.ping(node) : 'timeout';
      return { server, result, observation: null };
    },
  };
}

/** Adds an enrolled agent without a journal id, as the restore of a snapshot does. */
export function addEnrolled(harness: FsmHarness, node: string): void {
  const identity = { ...identityOf(node), settings: { gossipPort: 8301 } };
  harness.commit({ kind: 'node.alive', identity, incarnation: 1 });
}
