import { expect, test } from 'vitest';
import { Refusals } from '../../../../agent/run/start/refusals.ts';
import { silent } from '../../../server/fakes.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

test('a repeated refusal is logged once a minute, many sources get ten lines, and all are counted', async () => {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const refusals = new Refusals(clock, { ...silent, warn: (line) => lines.push(line) });
  const [onServerPort, onDnsPort] = [refusals.onPort('server'), refusals.onPort('dns')];
  for (let count = 1; count <= 120; count++) onServerPort('10.0.0.1 tls', `try ${count}`);
  await clock.settleFor(60_000);
  expect(lines.splice(0)).toEqual([
    'try 1',
    'refused 119 more connections on ports.server in the last minute; the last one: try 120',
  ]);
  for (let last = 1; last <= 200; last++) onDnsPort(`10.0.0.${last}`, 'closed');
  expect(lines).toHaveLength(10);
  expect(refusals.totals()).toEqual({ server: 120, dns: 200 });
});
