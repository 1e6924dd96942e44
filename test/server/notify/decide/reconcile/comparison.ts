/**
 * Runs a random history, and compares each pass of one long-lived `Reconciler` with the first pass of a new
 * one, which looks at everything in one step. The long-lived one takes steps of a few keys. The histories of
 * `test/sim/histories` get 14 more nodes for dependencies, bursts and outages. Two of three also get a
 * `World` with sites, remote hosts, Kubernetes Nodes, pauses and several parents.
 */
import assert from 'node:assert/strict';
import { runAtOnce } from '../../../../../proto/runtime/slices/scheduler.ts';
import { nodeMaintenance } from '../../../../../proto/schema/constants.ts';
import { notifyConfigOf } from '../../../../../proto/schema/notify/config-of.ts';
import { commandLevels } from '../../../../../proto/version.ts';
import { Reconciler } from '../../../../../server/notify/decide/reconcile/reconcile.ts';
import {
  notifiedOf,
  type ReceiverInput,
  type Reconciled,
} from '../../../../../server/notify/decide/reconcile/types.ts';
import type { CommandBody } from '../../../../../server/state/fsm/command.ts';
import type { Incident } from '../../../../../server/state/fsm/notify/incidents.ts';
import { ChangeFeed, noChanges } from '../../../../../server/state/fsm/problems/change-feed.ts';
import { dueCommand } from '../../../../../server/state/fsm/problems/deadlines.ts';
import { AgentCommands, settingsOf, silenceCommand } from '../../../../sim/histories/commands.ts';
import { randomHistory } from '../../../../sim/histories/random-history.ts';
import { wallStartMs } from '../../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../../sim/machine/random.ts';
import { checkOf, FsmHarness, serviceOf } from '../../../fsm-harness.ts';
import { acknowledge, setCheck } from '../../commands.ts';
import { Fleet } from '../../fleet.ts';
import { World } from '../causes/world.ts';

const durationS = 300;
const nodes = Array.from({ length: 14 }, (_, n) => `host-${n}`);

/** Throws at the first difference. Returns the kinds of the notifications. */
export function compareOnHistory(seed: number): Set<string> {
  const random = new SeededRandom(`comparison ${seed}`);
  const customers = new SeededRandom(`customers ${seed}`);
  const { configuration, steps } = randomHistory(seed, durationS);
  // Every second history has a large group, whose failures wait for its next notification.
  const grouped = { to: 'ops', match: {}, group: { by: 'datacenter', waitS: 5, intervalS: 120 } };
  const routes = seed % 2 === 0 ? configuration.routes : [grouped, ...configuration.routes];
  const config = notifyConfigOf(settingsOf({ ...configuration, routes }));
  const harness = new FsmHarness();
  const { state } = harness.fsm;
  const now = { clusterMs: 0, wallMs: wallStartMs };
  const commit = (body: CommandBody) => {
    Object.assign(harness, { clusterMs: now.clusterMs - 1_000, wallMs: now.wallMs - 1_000 });
    harness.commit(body);
  };
  const hasWorld = seed % 3 !== 0;
  if (hasWorld) commit({ kind: 'level.raise', level: commandLevels.supported });
  const world = hasWorld && new World({ fleet: new Fleet(harness), fsm: harness, write: commit }, seed);
  /** The lanes with undelivered notifications, by receiver. */
  const queued = new Map(config.receivers.map(({ name }) => [name, new Set<string>()]));
  const receivers = [...queued].map(([name, lanes]) => randomReceiver(random, name, lanes));
  const feed = new ChangeFeed(state);
  const incremental = new Reconciler({ config, receivers });
  runAtOnce(incremental.load(state, notifiedOf(state.notify)));
  const agents = new Map<string, AgentCommands>();
  const waiting = [...steps];
  const kinds = new Set<string>();
  let previous = { atClusterMs: Number.NEGATIVE_INFINITY, offset: 0, sequence: 0 };
  let quiet = { index: -1, untilClusterMs: 0 };
  while (now.clusterMs < (durationS + 800) * 1_000) {
    const isBusy = now.clusterMs < durationS * 1_000;
    const stepMs = random.pick(isBusy ? [300, 1_000, 2_500, 6_000] : [2_000, 30_000]);
    now.clusterMs += stepMs;
    now.wallMs += stepMs;
    Object.assign(harness, now);
    if (world && random.chance(isBusy ? 0.3 : 0.15)) world.step();
    while ((waiting[0]?.atS ?? Infinity) * 1_000 <= now.clusterMs) {
      const step = waiting.shift()!;
      if (step.kind === 'silence') commit(silenceCommand(`${step.atS}`, step.target, step.forS * 1_000));
      if (!('node' in step)) continue;
      const agent = agents.get(step.node) ?? new AgentCommands(step.node);
      agents.set(step.node, agent);
      for (const body of agent.of(step, state.catalog.node(step.node)?.life ?? 0, now.wallMs)) commit(body);
    }
    const before = incremental.notified();
    const incidents = [...before.incident.values()].map(({ id }) => id);
    if (random.chance(isBusy ? 0.4 : 0.1)) for (const body of randomCommands(random, incidents)) commit(body);
    if (hasWorld && customers.chance(0.1))
      for (const body of ofCustomer(customers, [...before.incident.values()])) commit(body);
    const expiry = dueCommand(state, now);
    if (expiry !== null) commit(expiry);
    for (const lanes of queued.values()) {
      if (!random.chance(0.7) || lanes.size === 0) continue;
      lanes.clear();
      // The leader saves the results of these deliveries.
      quiet.index = -1;
    }

    const input = { state, config, receivers, logId: 'log-1', now: { ...now }, previous };
    const full = new Reconciler(input);
    runAtOnce(full.load(state, before));
    const expected = runAtOnce(full.advance(input, noChanges()))!;
    const { index } = state;
    const costMax = random.pick([1, 3, 400]);
    if (random.chance(0.02)) incremental.reviewAll(state);
    let actual: Reconciled | null = null;
    let seen = { offset: 0, index };
    const changeState = (chance: number) => {
      if (world && random.chance(chance / 2)) world.step();
      if (random.chance(chance)) for (const body of randomCommands(random, incidents)) commit(body);
    };
    while (actual === null) {
      seen = { offset: state.events.last, index: state.index };
      const steps = incremental.advance(input, feed.take(state)!, costMax);
      let step = steps.next();
      for (; !step.done; step = steps.next()) changeState(0.02);
      actual = step.value;
      if (actual === null) changeState(0.05);
    }
    // If the state has changed between two steps, `expected` is out of date. The next pass shows whether a
    // change was missed.
    if (state.index === index) {
      const where = `seed ${seed} at ${now.clusterMs} ms`;
      assert.deepEqual(
        [where, actual.notifications, actual.refreshes],
        [where, expected.notifications, expected.refreshes],
      );
      assert.deepEqual([where, incremental.notified()], [where, full.notified()]);
      assert.ok(actual.dueClusterMs <= expected.dueClusterMs, `${where}: the next pass is too late`);
      const isAsleep = index === quiet.index && now.clusterMs < quiet.untilClusterMs;
      assert.ok(
        !isAsleep || expected.notifications.length === 0,
        `${where}: no pass was due for a notification`,
      );
    }

    for (const { receiver, lane, kind } of [...actual.notifications, ...actual.refreshes]) {
      queued.get(receiver)!.add(lane);
      kinds.add(kind);
    }
    const sequence = previous.sequence + actual.notifications.length;
    previous = { atClusterMs: now.clusterMs, offset: seen.offset, sequence };
    // Saving records raises the Raft index, which leads to another pass.
    const hasSaved = Object.values(actual.updates).some(({ size }) => size > 0);
    quiet = { index: hasSaved ? -1 : seen.index, untilClusterMs: actual.dueClusterMs };
  }
  return kinds;
}

function randomReceiver(random: SeededRandom, name: string, lanes: Set<string>): ReceiverInput {
  const traits = random.pick<Partial<ReceiverInput>>([
    {},
    { waitingMax: 3 },
    { isForPeople: true },
    { staysAcknowledged: true, needsStart: true },
    { ungrouped: true, refreshMs: 60_000, refreshResolvedMs: 120_000 },
  ]);
  const outbox = {
    get count() {
      return lanes.size;
    },
    isUnreachable: false,
    isCollecting: false,
    isWaiting: (lane: string) => lanes.has(lane),
  };
  const defaults = { refreshMs: null, refreshResolvedMs: 0, ungrouped: false, isForPeople: false };
  return { name, ...defaults, waitingMax: 10_000, outbox, ...traits };
}

function randomCommands(random: SeededRandom, incidents: readonly string[]): CommandBody[] {
  const node = random.pick(nodes);
  const status = random.pick(['passing', 'passing', 'warning', 'critical', 'critical']);
  // The nodes from host-10 on depend on host-0.
  const set = (name: string) =>
    setCheck(name, status, { meta: name.length > 6 ? { depends_on: 'host-0' } : {} });
  const outage = { scope: 'datacenter dc1', total: nodes.length, failing: 0 } as const;
  const choices: CommandBody[][] = [
    [set(node)],
    [set(node)],
    [set(node)],
    [set('host-0')],
    [setInstance(random, status)],
    [setInstance(random, status)],
    [setMaintenance(random)],
    [deregister(random)],
    nodes.filter(() => random.chance(0.6)).map(set),
    [
      acknowledge(
        incidents.length > 0 && random.chance(0.6)
          ? { incident: random.pick(incidents) }
          : { node, check: 'up' },
      ),
    ],
    [random.chance(0.7) ? silenceCommand(node, node, 40_000) : { kind: 'silence.remove', id: node }],
    [
      random.chance(0.5)
        ? { kind: 'outage.begin', ...outage, members: nodes, withinMs: 60_000 }
        : { kind: 'outage.end', ...outage },
    ],
  ];
  return random.pick(choices);
}

/** Acknowledges an incident through a link that is limited to its receiver, or releases its problems. */
function ofCustomer(random: SeededRandom, incidents: readonly Incident[]): CommandBody[] {
  if (incidents.length === 0) return [];
  const { id, receiver, alerts } = random.pick(incidents);
  return random.chance(0.8)
    ? [{ kind: 'notify.acknowledge', incident: id, node: '', check: '', by: 'bob', receiver }]
    : [{ kind: 'notify.release', keys: alerts.slice(0, 100).map(({ key }) => key), by: 'ann', token: '' }];
}

/** These nodes can also run an instance of the services `db` and `shop`. */
const instanceNodes = nodes.slice(0, 4);

/**
 * Registers an instance with the check `ready`, whose `depends_on` changes from one registration to the next.
 */
function setInstance(random: SeededRandom, status: string): CommandBody {
  const node = random.pick(instanceNodes);
  const name = random.pick(['db', 'shop']);
  const other = random.pick(instanceNodes);
  const DependsOn = random.pick([[], [{ Service: 'db' }], [{ Node: other }], [{ Node: other, Check: 'up' }]]);
  const check = checkOf('ready', { status, serviceId: name, definition: { StartPeriodMs: 0, DependsOn } });
  const command = setCheck(node, status);
  return {
    ...command,
    node: { ...command.node, skipUpdate: true },
    service: serviceOf(name),
    checks: [{ ...check, node, serviceName: name, serviceTags: [] }],
  };
}

function setMaintenance(random: SeededRandom): CommandBody {
  const node = random.pick(instanceNodes);
  if (random.chance(0.6))
    return { kind: 'catalog.deregister', node, serviceId: '', checkId: nodeMaintenance };
  const check = checkOf(nodeMaintenance, { status: 'critical', type: 'maintenance' });
  return { ...setCheck(node, 'passing'), checks: [{ ...check, node, serviceName: '', serviceTags: [] }] };
}

/** Removes a node, an instance or a check. */
function deregister(random: SeededRandom): CommandBody {
  const part = random.pick([{}, { serviceId: 'db' }, { checkId: 'ready' }]);
  return {
    kind: 'catalog.deregister',
    node: random.pick(instanceNodes),
    serviceId: '',
    checkId: '',
    ...part,
  };
}
