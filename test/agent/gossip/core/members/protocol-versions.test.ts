import { expect, test } from 'vitest';
import { isCompatible } from '../../../../../agent/gossip/core/members/protocol-versions.ts';

test.each([
  ['Serf 0.9 and later', [1, 5, 2, 2, 5, 5], true],
  ['Consul', [1, 5, 2, 2, 5, 4], true],
  ['a Serf agent that speaks protocol 2', [1, 5, 2, 2, 5, 2], true],
  ['Serf 0.8.0, which does not understand protocol 5', [1, 4, 2, 2, 4, 4], false],
  ['a plain memberlist program', [1, 5, 2, 0, 0, 0], false],
  ['a memberlist that understands only newer protocols', [3, 9, 3, 2, 5, 5], false],
  ['a Serf that speaks a newer protocol than it should', [1, 5, 2, 2, 9, 9], false],
  ['a member with the minimum version 0', [0, 5, 2, 2, 5, 5], false],
  ['a member without versions', [], false],
])('%s: %j is compatible: %s', (_, vsn, compatible) => {
  expect(isCompatible(Uint8Array.from(vsn))).toBe(compatible);
});
