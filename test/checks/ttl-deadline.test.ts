import { expect, test } from 'vitest';
import { TtlDeadline } from '../../checks/ttl-deadline.ts';
import { define, host } from './fakes.ts';

/** What happens to a check with `ttl: 150s` in which second. An object is a change of its definition. */
type Steps = Record<number, 'report' | 'stop' | 'start' | object>;

async function secondOfExpiry(steps: Steps): Promise<number | null> {
  let { clock, runner } = host();
  let definition = define({ ttl: '150s' });
  let saved = '';
  runner.put(definition);
  for (let second = 0; second < 500; second += 5) {
    if (runner.view('web')!.status === 'critical') return second;
    const step = steps[second];
    if (step === 'report') runner.setStatus('web', 'passing', '', 'ttl');
    else if (step === 'stop') {
      await runner.stop();
      saved = JSON.stringify(runner.save());
    } else if (step === 'start') {
      runner = host({ clock }).runner;
      runner.restore(JSON.parse(saved));
    } else if (step !== undefined) definition = define({ ttl: '150s', ...step });
    runner.put(definition);
    await clock.settleFor(5_000);
  }
  return null;
}

test.each<[string, number, Steps]>([
  ['a restart', 160, { 10: 'report', 60: 'stop', 90: 'start' }],
  ['restarts without any report', 150, { 20: 'stop', 30: 'start', 60: 'stop', 90: 'start' }],
  ['a new label', 160, { 10: 'report', 155: { labels: { team: 'db' } } }],
  ['a new label and a restart', 160, { 10: 'report', 20: { labels: { a: 'b' } }, 60: 'stop', 90: 'start' }],
  ['a longer TTL', 310, { 10: 'report', 100: { ttl: '300s' } }],
  ['a TTL that is shorter than the age of the report', 130, { 10: 'report', 100: { ttl: '60s' } }],
  ['a stop just before the deadline', 155, { 0: 'report', 140: 'stop', 145: 'start' }],
  ['a stop beyond the deadline', 230, { 0: 'report', 60: 'stop', 200: 'start' }],
  ['a restart in the grace time', 235, { 0: 'report', 60: 'stop', 200: 'start', 220: 'stop', 225: 'start' }],
  ['a report in the grace time', 370, { 0: 'report', 60: 'stop', 200: 'start', 220: 'report' }],
])('after %s, the check expires in second %i', async (_, second, steps) => {
  expect(await secondOfExpiry(steps)).toBe(second);
});

test.each([
  ['is behind', -1e9, 0],
  ['is ahead until NTP corrects it', 1e9, -1e9],
  ['is set forward later', 0, 1e9],
])('a clock that %s after a boot does not change the age of the report', (_, errorMs, stepMs) => {
  const wallMs = 2e9 + errorMs;
  const deadline = new TtlDeadline(150_000, { nowMs: 0, wallMs }, { savedWallMs: 2e9, ageMs: 50_000 });
  expect(deadline.expiresAtMs({ nowMs: 5_000, wallMs: wallMs + 5_000 + stepMs })).toBe(100_000);
});
