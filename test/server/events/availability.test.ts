import { expect, test } from 'vitest';
import { nodeMaintenance } from '../../../proto/schema/constants.ts';
import { History } from '../../../server/events/history.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { checkOf, FsmHarness, put, serviceOf, startMs, turned } from '../fsm-harness.ts';
import { logOf } from '../history-log.ts';

function addShop(harness: FsmHarness, node: string): void {
  harness.alive(node);
  const observedAtMs = harness.timeMs;
  harness.journal(node, [
    { kind: 'service.put', revision: 1, observedAtMs, service: serviceOf('shop-1', { name: 'shop' }) },
    { ...put(2, checkOf('http', { serviceId: 'shop-1' })), observedAtMs },
  ]);
}

async function read(harness: FsmHarness, name = 'shop') {
  const clock = new VirtualClock();
  clock.wallMs = () => startMs + 3_600_000;
  const history = new History({
    source: logOf(harness, 1),
    clock,
    elapsedMs: () => harness.elapsedMs,
    state: () => harness.fsm.state,
  });
  const { status, spans } = await history.readService(name, 0);
  return { status, past: spans.map((span) => span.status) };
}

test('a service is degraded while some instances are down, and critical while all are; a warning is healthy', async () => {
  const harness = new FsmHarness();
  for (const node of ['web-1', 'web-2']) addShop(harness, node);
  harness.failed('web-1');
  harness.journal('web-2', [{ ...turned(3, 'http', 'critical'), observedAtMs: harness.timeMs + 1 }]);
  harness.journal('web-2', [{ ...turned(4, 'http', 'warning'), observedAtMs: harness.timeMs + 1 }]);
  expect(await read(harness)).toEqual({
    status: 'degraded',
    past: ['passing', 'degraded', 'critical', 'degraded'],
  });
});

test('a failure of the node before the service was registered is no outage of the service', async () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  harness.failed('web-1');
  addShop(harness, 'web-1');
  expect((await read(harness)).past).toEqual(['passing']);
});

test('a service is in maintenance only if all its instances are', async () => {
  const harness = new FsmHarness();
  for (const node of ['web-1', 'web-2']) addShop(harness, node);
  const maintenance = put(3, checkOf(nodeMaintenance, { status: 'critical' }));
  harness.journal('web-1', [maintenance]);
  expect((await read(harness)).status).toBe('passing');
  harness.journal('web-2', [maintenance]);
  expect((await read(harness)).status).toBe('maintenance');
});

test('a service without instances is unknown, not passing', async () => {
  expect(await read(new FsmHarness(), 'typo')).toEqual({ status: '', past: [] });
});
