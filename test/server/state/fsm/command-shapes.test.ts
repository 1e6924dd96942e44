import { expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import { checkCommand } from '../../../../server/raft/consensus/command-schemas.ts';
import {
  type Command,
  type CommandBody,
  encodeCommand,
  readCommand,
} from '../../../../server/state/fsm/command.ts';

const body = checkCommand({
  kind: 'journal',
  identity: {
    ...{ node: 'web-1', nodeId: 'id-1', address: '10.0.0.9', datacenter: 'dc1' },
    ...{ taggedAddresses: {}, meta: { id: 'a', name: 'b' }, settings: {} },
  },
  journalId: 'j',
  records: [
    {
      ...{ revision: 100, run: 'r', observedAtWallMs: 1_790_000_000_000, ageMs: 3 },
      ...{ kind: 'check.status', check: 'http', status: 'critical', output: 'HTTP 503', cause: 'check' },
      service: { id: 'shop-1', name: 'shop' },
    },
  ],
  limit: { rowsMax: 70, bytesMax: 1_000, servicesMax: 10 },
} as CommandBody) as CommandBody;
const command: Command = { body, idempotencyKey: null, wallMs: 1, clusterMs: 2, clockSteps: 0 };

test('an entry has none of its keys', () => {
  const text = Buffer.from(encodeCommand(command)).toString();
  const keys = ['clusterMs', 'journalId', 'nodeId', 'observedAtWallMs', 'rowsMax'];
  expect(keys.filter((key) => text.includes(key))).toEqual([]);
});

test('an entry is read as it was written, also one with keys from a recovery with release 1.4', () => {
  for (const each of [command, { ...command, isAfterBoot: true }])
    for (const bytes of [encodeCommand(each), encode(each)]) expect(readCommand(bytes)).toStrictEqual(each);
});
