import type { CommandBody } from '../../../../server/state/fsm/command.ts';

/** Commands that fill the tables which operators write. */
export const operatorSettings: readonly CommandBody[] = [
  {
    kind: 'autopilot.configure',
    ifIndex: null,
    config: {
      cleanupDeadServers: true,
      lastContactThresholdMs: 300,
      maxTrailingLogs: 250,
      minQuorum: 0,
      serverStabilizationTimeMs: 10_000,
    },
  },
  {
    kind: 'silence.put',
    silence: {
      id: 'a',
      by: 'ann',
      reason: 'test',
      match: { node: 'x', service: '', check: '', tag: '', labels: {} },
      startWallMs: null,
      durationMs: 1_000,
      recurring: null,
    },
  },
  {
    kind: 'customerNotice.put',
    id: 'a',
    revision: 0,
    content: { title: 'Orders fail', text: '', startWallMs: 0, endWallMs: null },
    author: { by: 'ann', token: '', isEditor: true },
  },
  { kind: 'notify.acknowledge', incident: '1a2b3c4d-7', node: '', check: '', by: 'ann' },
  {
    kind: 'acl.policy.put',
    create: true,
    policy: {
      id: '00000000-0000-4000-8000-000000000001',
      name: 'web',
      description: '',
      datacenters: [],
      rules: 'operator = "read"',
      parsedRules: [{ resource: 'operator', name: '', isPrefix: true, access: 'read' }],
    },
  },
  {
    kind: 'acl.token.put',
    create: true,
    token: {
      accessorId: '00000000-0000-4000-8000-000000000002',
      secretHash: 'a'.repeat(64),
      description: '',
      serviceIdentities: [],
      nodeIdentities: [],
      local: false,
      expiresInMs: 3_600_000,
      policies: [{ id: '', name: 'web' }],
    },
  },
];
