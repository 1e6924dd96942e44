import { expect, test } from 'vitest';
import { checkCommand } from '../../../../server/raft/consensus/command-schemas.ts';
import {
  type Command,
  type CommandBody,
  encodeCommand,
  readCommand,
} from '../../../../server/state/fsm/command.ts';

const body = checkCommand({
  kind: 'journal',
  v: 1,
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

test('an entry has its keys at level 1, and none of them at level 2', () => {
  const textAt = (level: number) => Buffer.from(encodeCommand(command, undefined, level)).toString();
  const keys = ['clusterMs', 'journalId', 'nodeId', 'observedAtWallMs', 'rowsMax'];
  expect(keys.filter((key) => textAt(1).includes(key))).toEqual(keys);
  expect(keys.filter((key) => textAt(2).includes(key))).toEqual([]);
});

test.each([1, 2])('an entry of level %i is read as it was written', (level) => {
  for (const each of [command, { ...command, isAfterBoot: true }])
    expect(readCommand(encodeCommand(each, undefined, level))).toStrictEqual(each);
});
