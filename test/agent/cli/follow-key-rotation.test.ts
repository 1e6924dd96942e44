import { expect, test } from 'vitest';
import type { Rotation } from '../../../agent/api/http/consul/keyring-schemas.ts';
import { followRotation } from '../../../agent/cli/follow-key-rotation.ts';

test('each step and reason is printed once, without control characters, until the rotation has ended', async () => {
  const base: Rotation = { State: 'running', Step: '', Reason: '', To: 'new', From: 'old' };
  const states: Rotation[] = [
    base,
    { ...base, Step: 'install' },
    { ...base, Step: 'install', Reason: 'no answer from \u001bb' },
    { ...base, Step: 'install', Reason: 'no answer from \u001bb' },
    { ...base, Step: 'remove' },
    { ...base, State: 'done', Step: 'remove', Reason: 'Not running: c.' },
  ];
  const lines: string[] = [];
  const waits: number[] = [];
  const end = await followRotation(
    async () => states.shift()!,
    async (line) => void lines.push(line),
    async (ms) => waits.push(ms),
  );
  expect(end.State).toBe('done');
  expect(lines).toEqual([
    'Installing the new key on all members …',
    '  no answer from \u{fffd}b',
    'Removing the old keys …',
    'All running members use new and have no other key.',
    'Not running: c.',
  ]);
  expect(waits).toHaveLength(5);
});
