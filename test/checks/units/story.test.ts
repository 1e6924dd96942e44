import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { Replay, recordingUrl, type Snapshot } from './replay.ts';
import { steps } from './story.ts';

const snapshots: Snapshot[] = JSON.parse(readFileSync(recordingUrl, 'utf8'));

async function replayUntil(last: number) {
  const replay = new Replay();
  let changes = {};
  for (const [index, step] of steps.slice(0, last + 1).entries()) {
    if (step.reboots) replay.restartAgent();
    changes = await replay.changesAfter(snapshots[index]!);
  }
  return { replay, changes };
}

test.each(steps.map((step, index) => [step.title, index] as const))('%s', async (_, index) => {
  expect((await replayUntil(index)).changes).toEqual(steps[index]!.changes);
});

test.each([2, 3, 5, 8, 9])('a restart of the agent after step %i changes no status', async (index) => {
  const { replay } = await replayUntil(index);
  replay.restartAgent();
  expect(await replay.changesAfter(snapshots[index]!)).toEqual({});
});

test('a restart of the agent ends only the problem of a service that has run for 100 s since its crash loop', async () => {
  const { replay } = await replayUntil(7);
  replay.restartAgent();
  expect(await replay.changesAfter(snapshots[7]!)).toEqual({ upheld: 'passing' });
});

test('a run without changes does not read healthy units that have no process', async () => {
  const { replay } = await replayUntil(0);
  await replay.changesAfter(snapshots[0]!);
  expect(replay.read).toContain('killed.service');
  for (const name of ['skipped.service', 'firewall.service', 'tcp.socket', 'fstrim.service'])
    expect(replay.read).not.toContain(name);
});
