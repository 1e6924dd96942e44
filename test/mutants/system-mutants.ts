/** Bugs in the interaction of gossip, servers and agents. */
import type { Mutant } from './mutant.ts';

export const systemMutants: readonly Mutant[] = [
  {
    name: 'no-sync-after-connect',
    bug: 'an agent does not compare its checks with the catalog soon after it connects to a server',
    test: 'test/agent/link/journal/anti-entropy.test.ts',
    file: 'agent/link/journal/anti-entropy.ts',
    from: '    if (!isMove) this.compareAfterAbsence();\n',
    to: '',
  },
  {
    name: 'returned-host-stays-failed',
    bug: 'the leader does not report a host as alive again when it returns',
    faults: ['killHost', 'startHost'],
    file: 'server/leader/liveness/rules.ts',
    from: 'return callerId === row.id || observations.some(saysUp);',
    to: 'return false;',
  },
  {
    name: 'copy-keeps-node-id',
    bug: 'an agent accepts that a copy of its data directory uses the same node id',
    faults: ['cloneHost'],
    file: 'agent/link/servers/node-id-check.ts',
    from: 'isOwnClaim || this.#holder !== null) return',
    to: "isOwnClaim || own.nodeId !== '') return",
  },
];
