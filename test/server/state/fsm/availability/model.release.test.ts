/**
 * Random histories of a service, compared with a model that shares no code with the product: it notes the
 * status of every quarter of an hour, and counts.
 */
import { expect, test } from 'vitest';
import { encode } from '../../../../../proto/encoding/codec.ts';
import type { JournalDraft } from '../../../../../proto/schema/journal.ts';
import { SeededRandom } from '../../../../sim/machine/random.ts';
import { checkOf, identityOf, serviceOf } from '../../../fsm-harness.ts';
import { AvailabilityHarness } from './harness.ts';

const slotMs = 900_000;
const slotsPerDay = 96;
const beginMs = Date.parse('2026-01-01T00:00:00Z');

interface Host {
  readonly name: string;
  isFailed: boolean;
  isInMaintenance: boolean;
  /** Null: no instance. */
  check: 'passing' | 'warning' | 'critical' | 'pending' | null;
  id: string;
  /** Records that wait for a leader. */
  waiting: Array<[slot: number, draft: object]>;
}

function isUp({ check, isFailed, isInMaintenance }: Host): boolean {
  return (check === 'passing' || check === 'warning') && !isFailed && !isInMaintenance;
}

function statusOf(hosts: readonly Host[]): string {
  const registered = hosts.filter(({ check }) => check !== null);
  const inUse = registered.filter(({ isInMaintenance }) => !isInMaintenance);
  const running = inUse.filter(({ isFailed }) => !isFailed);
  const isCritical = running.some(({ check }) => check === 'critical');
  if (running.some(({ check }) => check === 'passing' || check === 'warning'))
    return isCritical || running.length < inUse.length ? 'degraded' : 'up';
  if (isCritical) return 'down';
  if (running.length < inUse.length) return 'hosts down';
  if (inUse.length > 0) return 'unknown';
  return registered.length > 0 ? 'maintenance' : 'none';
}

/** `hasLeader`: an agent removes a critical instance only while the servers respond. */
function change(host: Host, slot: number, random: SeededRandom, hasLeader: boolean): object[] {
  const choice = random.unit();
  if (choice < 0.1) {
    host.isInMaintenance = !host.isInMaintenance && choice < 0.03;
    const check = checkOf('_node_maintenance', { status: 'critical' });
    return [host.isInMaintenance ? { kind: 'check.put', check } : { kind: 'check.remove', check: check.id }];
  }
  if (host.check === null) {
    [host.id, host.check] = [`shop-${slot}`, 'pending'];
    const check = checkOf(host.id, { serviceId: host.id, status: 'pending' });
    return [
      { kind: 'service.put', service: serviceOf(host.id, { name: 'shop' }) },
      { kind: 'check.put', check },
    ];
  }
  const isRemoved = choice < 0.2 && (hasLeader || host.check !== 'critical');
  host.check = isRemoved ? null : random.pick(['passing', 'warning', 'critical', 'critical'] as const);
  if (host.check === null) return [{ kind: 'service.remove', service: host.id }];
  return [{ kind: 'check.status', check: host.id, status: host.check, output: '', cause: 'check' }];
}

/** `rate`: the chance that something happens to a host in a quarter of an hour. */
function run(random: SeededRandom, days: number, rate: number) {
  const cluster = new AvailabilityHarness();
  cluster.wallMs = beginMs;
  const hosts = ['web-1', 'web-2'].map(
    (name): Host => ({ name, isFailed: false, isInMaintenance: false, check: null, id: '', waiting: [] }),
  );
  for (const { name } of hosts) cluster.send(name);
  const slots: string[] = [];
  const gaps: Array<[number, number]> = [];
  let lostSlot: number | null = null;
  // A critical instance was removed while no instance was up, and since then none was up and nobody has
  // retired it.
  let isExpectedBack = false;
  for (let slot = 0; slot < days * slotsPerDay || lostSlot !== null; slot++) {
    if (lostSlot !== null && random.unit() < 0.15) {
      cluster.elect(beginMs + lostSlot * slotMs);
      gaps.push([lostSlot, slot]);
      lostSlot = null;
    }
    for (const host of random.unit() < 0.5 ? hosts : hosts.toReversed()) {
      const isChanged = random.unit() < rate;
      if (
        isChanged &&
        lostSlot === null &&
        host.waiting.length === 0 &&
        (host.isFailed || random.unit() < 0.1)
      ) {
        if (host.isFailed)
          cluster.apply({ kind: 'node.alive', identity: identityOf(host.name), incarnation: 1 });
        else cluster.fail(host.name);
        host.isFailed = !host.isFailed;
      } else if (isChanged && !host.isFailed) {
        const wasFailing = host.check === 'critical' && !host.isInMaintenance;
        const hasLeader = lostSlot === null && gaps.at(-1)?.[1] !== slot;
        for (const draft of change(host, slot, random, hasLeader)) host.waiting.push([slot, draft]);
        if (wasFailing && host.check === null) isExpectedBack = true;
      }
      if (hosts.some(isUp)) isExpectedBack = false;
      if (lostSlot !== null || host.waiting.length === 0) continue;
      const drafts = host.waiting.splice(0).map(([at, draft]) => ({ ...draft, ageMs: (slot - at) * slotMs }));
      cluster.send(host.name, ...(drafts as JournalDraft[]));
    }
    if (isExpectedBack && random.unit() < 0.05) {
      cluster.apply({ kind: 'service.retire', name: 'shop' });
      isExpectedBack = false;
    }
    // After a time without a leader, the order of the hosts' reports would decide the down time of a removed
    // service (see the limits in docs/reference/uptime.md).
    const mayLoseLeader = lostSlot === null && gaps.at(-1)?.[1] !== slot && !isExpectedBack;
    if (mayLoseLeader && random.unit() < rate / 20) lostSlot = slot;
    if (random.unit() < 0.002) cluster.loadOwnSnapshot();
    // The model does not follow problems, so it asks how many instances are expected.
    // removed-instances.test.ts tests that number.
    const expectedCount = cluster.fsm.state.removedInstances.get('shop')?.expected ?? 1;
    const inMaintenance = hosts.filter(({ check, isInMaintenance }) => check !== null && isInMaintenance);
    slots.push(isExpectedBack && inMaintenance.length < expectedCount ? 'down' : statusOf(hosts));
    cluster.pass(slotMs / 1_000);
  }
  // From a failure on, the reports of the agents say what has happened.
  for (const [from, until] of gaps)
    for (let slot = from; slot < until && !['down', 'hosts down'].includes(slots[slot]!); slot++)
      if (['up', 'degraded'].includes(slots[slot]!)) slots[slot] = 'unknown';
  return { cluster, slots: slots.map((status) => (status === 'hosts down' ? 'down' : status)) };
}

function expected(slots: readonly string[], from: number, until: number) {
  const lengthOf = (...statuses: string[]) =>
    slots.slice(from, until).filter((status) => statuses.includes(status)).length * slotMs;
  const touched = new Set<number>();
  const recoveries: number[] = [];
  let down: number[] = [];
  for (let slot = 0; slot < until; slot++) {
    const status = slots[slot]!;
    if (status === 'down') down.push(slot);
    if (status === 'down' && slot >= from) touched.add(down[0]!);
    const isUp = status === 'up' || status === 'degraded';
    if (isUp && down.length > 0 && slot >= from) recoveries.push(down.length * slotMs);
    if (down.length > 0 && (isUp || status === 'none')) down = [];
  }
  return {
    upMs: lengthOf('up', 'degraded'),
    degradedMs: lengthOf('degraded'),
    downMs: lengthOf('down'),
    maintenanceMs: lengthOf('maintenance'),
    unknownMs: lengthOf('unknown'),
    incidents: touched.size,
    recovered: recoveries.length,
    recoveryMs: recoveries.reduce((sum, ms) => sum + ms, 0),
    longestMs: Math.max(0, ...recoveries),
    isOngoing: down.length > 0,
    isEstimated: false,
  };
}

function figuresOf(cluster: AvailabilityHarness, from: number, until: number) {
  const period = { sinceWallMs: beginMs + from * slotMs, untilWallMs: beginMs + until * slotMs };
  return cluster.report({ kind: 'service', ...period }).rows[0]?.figures ?? expected([], 0, 0);
}

const seeds = Number(process.env.ROLLCALL_AVAILABILITY_SEEDS ?? 2);

test.each(Array.from({ length: seeds }, (_, n) => n + 1))(
  'seed %i: the figures of any period are exact',
  (seed) => {
    const random = new SeededRandom(seed);
    const { cluster, slots } = run(random, 8, 0.3);
    for (let round = 0; round < 40; round++) {
      const from = Math.floor(random.unit() * slots.length);
      const until = from + 1 + Math.floor(random.unit() * (slots.length - from));
      expect(figuresOf(cluster, from, until), `slots ${from} to ${until}`).toEqual(
        expected(slots, from, until),
      );
    }
  },
);

test('a service that flaps for 430 days has exact UTC days for 400, and other days are exact or marked as estimated', () => {
  const { cluster, slots } = run(new SeededRandom('flapping'), 430, 0.12);
  expect(encode(cluster.fsm.state.tracks.service.present.get('shop')).length).toBeLessThan(25_000);
  let estimated = 0;
  for (let day = 30; day < 428; day += 29) {
    for (const length of [1, Math.min(31, 429 - day)]) {
      const [from, until] = [day * slotsPerDay, (day + length) * slotsPerDay];
      expect(figuresOf(cluster, from, until), `day ${day}`).toEqual(expected(slots, from, until));
      // As in Kathmandu.
      const shifted = figuresOf(cluster, from - 23, until - 23);
      if (shifted.isEstimated) estimated += 1;
      else expect(shifted, `day ${day}`).toEqual(expected(slots, from - 23, until - 23));
    }
  }
  expect(estimated).toBeGreaterThan(0);
});
