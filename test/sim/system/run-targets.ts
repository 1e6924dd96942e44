/**
 * One simulated run with targets: all faults of the whole system, while devices fail and recover and one host
 * reaches none of them, or two hosts cannot check at all.
 * No event may contradict a device, and whenever the cluster has had one leader for a while, the event log
 * must have the state of each.
 */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { falseStatus, toldOf, wasEver } from '../checkers/targets.ts';
import { SeededRandom } from '../machine/random.ts';
import { apply, targetIntervalMs, targetOf } from './applying.ts';
import { WholeSystem } from './cluster.ts';
import { SystemFaults } from './faults.ts';
import type { SystemRunOptions } from './run-system.ts';

const targetsCount = 6;
/**
 * A result is up to an interval old when it is reported, and counts for 9 s after the last report. A write
 * may take an election.
 */
const lagMs = targetIntervalMs + 9_000 + 6_000;
/** For two takeovers, and the three intervals of a tie. */
const learnMs = 45_000;
const sampleMs = 1_000;

export interface TargetsRunResult {
  readonly violations: readonly string[];
  readonly timeline: readonly string[];
  /** `compared`: how often the status of a target had to be known. */
  readonly counts: { readonly changes: number; readonly compared: number };
}

export async function runTargetsSeed({
  seed,
  minutes,
  nodes = 3,
  agents,
  faults: kinds,
}: SystemRunOptions): Promise<TargetsRunResult> {
  const random = new SeededRandom(`targets of ${seed}`);
  const system = await WholeSystem.create({ seed, servers: nodes, agents: agents ?? random.int(0, 7) });
  const { clock, devices } = system;
  const checker = new TargetsChecker(system);
  const faults = new SystemFaults(system, kinds);
  const wait = async (ms: number) => {
    for (let waitedMs = 0; waitedMs < ms && checker.violations.length === 0; waitedMs += sampleMs) {
      await clock.settleFor(sampleMs);
      checker.sample();
    }
  };
  system.start();
  await clock.settleFor(15_000);
  const names = Array.from({ length: targetsCount }, (_, n) => `printer-${n + 1}`);
  await apply(system, { targets: names.map((name) => targetOf(system, name)) });
  if (random.chance(0.7)) {
    const host = random.pick(system.hosts);
    devices.blocked.add(host);
    system.note(`${host.name} reaches no device`);
  } else {
    for (const host of system.clients.slice(0, 2)) {
      devices.unable.add(host);
      system.note(`${host.name} cannot check`);
    }
  }
  while (clock.nowMs() < minutes * 60_000 && checker.violations.length === 0) {
    for (let left = random.int(1, 6); left > 0; left--) {
      system.truth.sample();
      faults.inject();
      const name = random.pick(names);
      devices.set(name, !devices.isUp(name));
      system.note(`${name} ${devices.isUp(name) ? 'recovers' : 'fails'}`);
      await wait(random.between(0, 8_000));
    }
    await wait(random.pick([0, 20_000, 60_000]));
    faults.heal();
    await wait(random.pick([5_000, 20_000]));
  }
  await wait(2 * learnMs);
  checker.expectAgents();
  // The other checkers are for the runs of `run-system.ts`, whose faults wait for them.
  const bugs = system.violations.list.filter(({ rule }) => rule === 'bug').map(({ text }) => text);
  return { violations: [...bugs, ...checker.violations], timeline: system.timeline, counts: checker.counts };
}

class TargetsChecker {
  readonly violations: string[] = [];
  readonly counts = { changes: 0, compared: 0 };
  readonly #system: WholeSystem;
  readonly #events: HealthEvent[] = [];
  #leader = { id: '', sinceMs: 0 };

  constructor(system: WholeSystem) {
    this.#system = system;
  }

  sample(): void {
    const { clock, devices, servers, referenceLog } = this.#system;
    const nowMs = clock.nowMs();
    for (const event of referenceLog.events.slice(this.#events.length)) {
      this.#events.push(event);
      const device = devices.all.get(event.Node);
      if (device === undefined || event.Kind !== 'check.changed' || event.Check !== 'port') continue;
      this.counts.changes += 1;
      this.#add(falseStatus(event, Date.parse(event.Time) - clock.wallMs() + nowMs, device.changes, lagMs));
    }
    const leaders = servers.filter(({ isLeader, host }) => isLeader && host.running && !host.disk.isFull);
    const status = leaders.length === 1 ? leaders[0]!.api!.raftStatus()! : null;
    const id = status === null ? '' : `${leaders[0]!.name} ${status.term}`;
    if (id === '' || id !== this.#leader.id) this.#leader = { id, sinceMs: nowMs };
    // The subscribers of the simulation may be behind, or cut off.
    if (nowMs - this.#leader.sinceMs < learnMs || Number(status!.last_offset) > referenceLog.last) return;
    for (const { name, changes } of devices.all.values()) {
      const isUp = devices.isUp(name);
      if (wasEver(changes, !isUp, nowMs - learnMs, nowMs)) continue;
      this.counts.compared += 1;
      const { status: told, hasTie } = toldOf(this.#events, name, 'port');
      // Only the blocked host can cause a tie, and it never sees a device that is up.
      if (told === (isUp ? 'passing' : 'critical') || (hasTie && isUp)) continue;
      this.#add(`${name} has been ${isUp ? 'up' : 'down'} for ${learnMs / 1_000} s, and is ${told}`);
    }
  }

  /** After the last fault, three hosts check each device, and no more. */
  expectAgents(): void {
    const { devices, hosts } = this.#system;
    if (this.violations.length > 0) return;
    for (const name of devices.all.keys()) {
      const checking = devices.checkers(name, hosts, targetIntervalMs).length;
      // A move shows the old and the new agent for one interval.
      if (checking < 3 || checking > 4) this.#add(`${checking} hosts check ${name}`);
    }
  }

  #add(text: string): void {
    if (text !== '') this.violations.push(`${this.#system.clock.nowMs() / 1_000} s: ${text}`);
  }
}
