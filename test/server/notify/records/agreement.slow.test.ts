/** Random histories of answers, changes and leaders, after which the rows, the queue and the failed list must agree. */
import { expect, test } from 'vitest';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import type { DeliveryResult } from '../../../../server/notify/notification.ts';
import { incidentsOf, type QueuedNotification } from '../../../../server/state/fsm/notify/notifications.ts';
import { deliveryOf } from '../../../../server/state/fsm/notify/receipts.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { Scenario } from '../scenario.ts';

const delivered: DeliveryResult = { kind: 'delivered', detail: '' };
const rejected: DeliveryResult = { kind: 'rejected', reason: 'HTTP 400' };
const answers: Array<Scenario['answer']> = [
  () => delivered,
  () => rejected,
  () => ({ kind: 'retry', reason: 'HTTP 503' }),
  ({ kind }) => (kind === 'firing' ? rejected : delivered),
  ({ kind }) => (kind === 'summary' ? rejected : delivered),
  ({ alerts }) => (alerts.some(({ check }) => check === 'c0') ? rejected : delivered),
];

/** Returns the open alerts that the receiver has not accepted, and whether a stored notification stands for each. */
function unaccepted(run: Scenario) {
  const { incidents, receivers, queued, failed } = run.fsm.fsm.state.notify;
  const given = [...failed.values()].map(({ notification }) => notification);
  return [...incidents.values()].flatMap((incident) =>
    incident.alerts.flatMap((told) => {
      const state = deliveryOf(incident, told, receivers.get(incident.receiver));
      if (!receivers.has(incident.receiver) || told.current === null || state === 'accepted') return [];
      const reports = (each: QueuedNotification) =>
        incidentsOf(each).some(([id, number]) => id === incident.id && number >= told.number!);
      const isKept =
        state === 'elsewhere' || (state === 'rejected' ? given : [...queued.values()]).some(reports);
      return { key: told.key, state, isKept };
    }),
  );
}

test.each([1, 2, 3, 4, 5, 6, 7, 16, 22, 69])('history %i', (seed) => {
  const random = new SeededRandom(seed);
  const below = (count: number) => Math.floor(random.unit() * count);
  let [name, path] = [0, 0];
  const settings = (): NotifySettings => ({
    receivers: [{ type: 'webhook', name: `ops-${name}`, url: `https://example.com/${path}` }],
    routes: [{ receiver: `ops-${name}`, ...(seed % 2 === 0 && { group: 'node' }) }],
  });
  const run = new Scenario();
  if (seed % 4 < 2) run.traits = { isForPeople: true, waitingMax: 4 };
  run.restart(settings());
  const change = () =>
    run.check(`c${below(5)}`, {
      status: random.pick(['critical', 'critical', 'warning', 'passing'] as const),
    });
  const steps = [
    ...[change, change, change, change, change],
    () => {
      const status = below(2) === 0 ? 'critical' : 'passing';
      for (let n = below(30); n < 30; n++) run.check(`many${n}`, { status });
    },
    () =>
      run.write({ kind: 'notify.acknowledge', incident: '', node: 'web', check: `c${below(5)}`, by: 'ann' }),
    () => {
      run.answer = random.pick(answers);
    },
    () => {
      run.answer = answers[1 + below(2)]!;
    },
    () => {
      const what = below(3);
      if (what === 0) name += 1;
      if (what === 1) path += 1;
      run.restart(settings());
    },
  ];
  for (let n = 0; n < 40; n++) {
    random.pick(steps)();
    run.seconds(random.pick([1, 10, 90]));
    expect(
      unaccepted(run).filter(({ isKept }) => !isKept),
      `step ${n}`,
    ).toEqual([]);
  }
  run.answer = () => delivered;
  for (let n = 0; n < 2; n++) {
    run.restart();
    run.seconds(120);
  }
  expect(unaccepted(run).filter(({ state }) => state !== 'elsewhere')).toEqual([]);
  expect([...run.fsm.fsm.state.notify.failed.values()]).toEqual([]);
});
