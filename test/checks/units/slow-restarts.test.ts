/** A unit that dies too slowly for a crash loop, as the packaged check `host-units` sees it. */
import { expect, test } from 'vitest';
import { Replay } from './replay.ts';
import { namedServices } from './story.ts';

const minuteMs = 60_000;
const propertiesOf = (id: string, more: object) =>
  Object.entries({ Id: id, LoadState: 'loaded', ActiveState: 'active', SubState: 'running', ...more })
    .map(([name, value]) => `${name}=${value}`)
    .join('\n');

/**
 * Runs the checks once a minute from the boot on. `restartsAt` gives the restart counter of the service
 * `backup` for each minute. Returns the changes of its item and of the check that names it, with their
 * minutes.
 */
async function changesOf(Restart: string, minutes: number, restartsAt: (minute: number) => number) {
  const replay = new Replay();
  const changes: string[] = [];
  for (let minute = 1; minute <= minutes; minute++) {
    if (minute % 100 === 0) replay.restartAgent();
    const shown = {
      ...Object.fromEntries(namedServices.map((name) => [name, propertiesOf(`${name}.service`, {})])),
      'sysinit.target': propertiesOf('sysinit.target', { InactiveExitTimestampMonotonic: 1_000_000 }),
    };
    const backup = propertiesOf('backup.service', { Type: 'simple', Restart, NRestarts: restartsAt(minute) });
    const list = 'backup.service loaded active running Backup';
    const snapshot = {
      nowMs: minute * minuteMs,
      list,
      shown: { ...shown, backup, 'backup.service': backup },
    };
    for (const [name, status] of Object.entries(await replay.changesAfter(snapshot)))
      changes.push(`${minute} ${name} ${status}`);
  }
  return changes;
}

const every = (minutes: number) => (minute: number) => Math.floor(minute / minutes);

test('three failures in 24 hours are a warning until the first is a day old, also across restarts of the agent', async () => {
  const restarts = (minute: number) => Math.min(3, every(170)(minute));
  expect(await changesOf('on-failure', 1_650, restarts)).toEqual([
    '510 backup warning',
    '1610 backup passing',
  ]);
});

test('with Restart=always, the tenth restart in an hour is a warning', async () => {
  expect(await changesOf('always', 60, every(3))).toEqual(['33 backup warning']);
});

test.each([
  ['always', 10],
  ['on-success', 3],
])('a worker with Restart=%s that exits every %i minutes stays quiet', async (restart, minutes) => {
  expect(await changesOf(restart, 90, every(minutes))).toEqual([]);
});

test('restarts in the first five minutes after the boot do not count', async () => {
  expect(
    await changesOf('on-failure', 60, (minute) => [3, 4, 30, 50].filter((at) => at <= minute).length),
  ).toEqual([]);
});

test('a restart by hand ends the warning', async () => {
  expect(await changesOf('on-failure', 60, (minute) => (minute < 40 ? every(10)(minute) : 0))).toEqual([
    '30 backup warning',
    '40 backup passing',
  ]);
});
