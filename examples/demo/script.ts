/**
 * The steps of `npm run demo -- --script`. Each one causes a failure and checks the events that a subscriber
 * received.
 */
import type { HealthEvent } from '../../proto/schema/event.ts';
import {
  agentNames,
  applyFleetFile,
  ask,
  type Fleet,
  formed,
  httpAddress,
  leaderName,
  serverNames,
  setServiceMode,
  targetAgents,
  targetName,
  until,
} from './fleet.ts';
import { Subscriber } from './subscriber.ts';

const shop = 'service:shop';
/**
 * How often the service switches between healthy and broken before the leader is killed (`flapsBefore`) and
 * afterwards (`flapsAfter`).
 */
const flapsBefore = 3;
const flapsAfter = 5;

export async function runScript(fleet: Fleet): Promise<void> {
  await step('three servers and two agents find each other and elect a leader', async () => {
    const leader = await until('the cluster forms', 40_000, formed);
    return `${leader} is the leader`;
  });

  const subscriber = new Subscriber([httpAddress('web-1'), httpAddress('server-1')], 0);
  try {
    await failService(fleet, subscriber);
    await failAgent(fleet, subscriber);
  } finally {
    await subscriber.stop();
  }
  await failLeader(fleet, subscriber.lastOffset);
}

async function failService(fleet: Fleet, subscriber: Subscriber): Promise<void> {
  // The subscriber reads the log from its beginning. The first result of the shop is not part of this
  // failure.
  await subscriber.next('first result', 0, 10_000, ({ Check, To }) => Check === shop && To === 'passing');
  const beforeKill = subscriber.events.length;
  await step('the service is killed: one critical event', async () => {
    await fleet.kill('service');
    const event = await subscriber.next('critical event', beforeKill, 10_000, changed(shop, 'critical'));
    return describe(event);
  });
  await step('the service is started again: one passing event', async () => {
    const from = subscriber.events.length;
    await fleet.startService();
    const event = await subscriber.next('passing event', from, 10_000, changed(shop, 'passing'));
    expectChanges(subscriber.events.slice(beforeKill), ['critical', 'passing']);
    return describe(event);
  });
}

async function failAgent(fleet: Fleet, subscriber: Subscriber): Promise<void> {
  await step('rollcall apply adds a check to all hosts, and a target without an agent', async () => {
    const agents = await applyFleetFile();
    if (!agents.includes('web-2')) throw new Error(`expected web-2 among the agents ${agents.join(', ')}`);
    return `${agents.join(', ')} check ${targetName}`;
  });
  await step('web-2 is killed: the other agents detect it', async () => {
    const from = subscriber.events.length;
    await fleet.kill('web-2');
    const event = await subscriber.next('node.failed', from, 30_000, about('node.failed', 'web-2'));
    return describe(event);
  });
  await step('another agent takes over the target, whose status does not change', async () => {
    const agents = await until('a takeover', 15_000, async () => {
      const now = await targetAgents();
      return now?.includes('web-2') === false && now;
    });
    const statuses = subscriber.events
      .filter(({ Node, Check }) => Node === targetName && Check !== '')
      .map(({ To }) => To);
    if (statuses.join() !== 'pending,passing') throw new Error(`the target was ${statuses.join(', ')}`);
    return `${agents.join(', ')} check ${targetName}`;
  });
  await step('web-2 is started again', async () => {
    const from = subscriber.events.length;
    fleet.startAgent('web-2');
    const event = await subscriber.next('node.recovered', from, 20_000, about('node.recovered', 'web-2'));
    return describe(event);
  });
}

async function failLeader(fleet: Fleet, after: number): Promise<void> {
  const oldLeader = await until('a leader', 10_000, () => leaderName('web-1'));
  const others = agentNames.filter((name) => name !== oldLeader);
  // The first address is that of the leader, so that killing it breaks the connection.
  const subscriber = new Subscriber([oldLeader, ...others].map(httpAddress), after);
  let flaps = 0;
  try {
    await step(`the leader ${oldLeader} is killed while the status of a check changes`, async () => {
      for (; flaps < flapsBefore; flaps++) await flap(flaps);
      const killed = performance.now();
      const flapping = flap(flaps++);
      await fleet.kill(oldLeader);
      await flapping;
      const leader = await until('a new leader', 20_000, async () => {
        const name = await leaderName('web-1');
        return name !== undefined && name !== oldLeader && name;
      });
      return `${leader} is the leader ${seconds(killed)} after the kill`;
    });
    await step('the subscriber has every event once and in order', async () => {
      for (const end = flaps + flapsAfter; flaps < end; flaps++) await flap(flaps);
      const expected = Array.from({ length: flaps }, (_, index) => modeOf(index).status);
      await until(
        `${flaps} changes of the shop`,
        15_000,
        async () => shopChanges(subscriber.events).length >= flaps,
      );
      expectChanges(subscriber.events, expected);
      expectDense(subscriber.events, after);
      return `${subscriber.events.length} events, ${flaps} of them changes of the service, offsets ${after + 1} to ${subscriber.lastOffset}`;
    });
    await step(`the old leader ${oldLeader} is started again and catches up`, async () => {
      fleet.startAgent(oldLeader);
      const back = await until('the old leader has all events', 20_000, () =>
        wholeLog(oldLeader, subscriber),
      );
      return `all ${serverNames.length} servers have the same ${back} events`;
    });
  } finally {
    await subscriber.stop();
  }
}

/** Mode and status of the service after its n-th change. */
function modeOf(flapNumber: number): { mode: 'ok' | 'broken'; status: string } {
  return flapNumber % 2 === 0 ? { mode: 'broken', status: 'critical' } : { mode: 'ok', status: 'passing' };
}

/**
 * Switches the service between healthy and broken, and waits until its agent reports the new status. That
 * works without servers.
 */
async function flap(flapNumber: number): Promise<void> {
  const { mode, status } = modeOf(flapNumber);
  await setServiceMode(mode);
  await until(`web-1 sees ${status}`, 10_000, async () => {
    const checks = await ask<Record<string, { Status: string }>>('web-1', '/v1/agent/checks');
    return checks?.[shop]?.Status === status;
  });
}

/**
 * Returns the number of events if all servers have the same event log and it includes all of the subscriber's
 * events. Otherwise returns undefined.
 */
async function wholeLog(returned: string, subscriber: Subscriber): Promise<number | undefined> {
  const logs = await Promise.all(
    serverNames.map((name) => ask<HealthEvent[]>(name, '/v1/events?after=0&limit=1000&wait=0s&stale')),
  );
  const last = logs[serverNames.indexOf(returned)]?.at(-1)?.Offset ?? 0;
  if (last < subscriber.lastOffset || logs.some((log) => log?.length !== last)) return undefined;
  const texts = logs.map((log) => JSON.stringify(log));
  if (texts.some((text) => text !== texts[0])) throw new Error('the servers hold different event logs');
  return last;
}

function changed(check: string, to: string): (event: HealthEvent) => boolean {
  return (event) => event.Kind === 'check.changed' && event.Check === check && event.To === to;
}

function about(kind: HealthEvent['Kind'], node: string): (event: HealthEvent) => boolean {
  return (event) => event.Kind === kind && event.Node === node;
}

function shopChanges(events: readonly HealthEvent[]): HealthEvent[] {
  return events.filter((event) => event.Kind === 'check.changed' && event.Check === shop);
}

function expectChanges(events: readonly HealthEvent[], expected: readonly string[]): void {
  const seen = shopChanges(events).map((event) => event.To);
  if (seen.join() !== expected.join()) {
    throw new Error(
      `expected the shop to change to ${expected.join(', ')}, received ${seen.join(', ') || 'nothing'}`,
    );
  }
}

function expectDense(events: readonly HealthEvent[], after: number): void {
  events.forEach((event, index) => {
    if (event.Offset !== after + 1 + index) {
      throw new Error(`expected offset ${after + 1 + index}, received ${event.Offset}`);
    }
  });
}

function describe(event: HealthEvent): string {
  const what = [event.Node, event.Check].filter((part) => part !== '').join(' / ');
  return `event ${event.Offset}: ${event.Kind} ${what} ${event.From} → ${event.To}`;
}

async function step(title: string, run: () => Promise<string>): Promise<void> {
  const started = performance.now();
  try {
    const outcome = await run();
    console.log(`ok    ${title}\n      ${outcome} (${seconds(started)})`);
  } catch (error) {
    console.log(`FAIL  ${title} (${seconds(started)})`);
    throw error;
  }
}

function seconds(since: number): string {
  return `${((performance.now() - since) / 1000).toFixed(1)} s`;
}
