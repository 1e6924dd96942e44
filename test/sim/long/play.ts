/**
 * Plays a history on the real state machine, with the leader's real tasks for problems, notifications and
 * warnings about the servers. There are no agents and no Raft: a command is applied at once.
 */

import { setMaxListeners } from 'node:events';
import { encode } from '../../../proto/encoding/codec.ts';
import type { Timer } from '../../../proto/runtime/host.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { NotifyConfig } from '../../../proto/schema/notify/config.ts';
import { notifyConfigOf } from '../../../proto/schema/notify/config-of.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { commandLevels } from '../../../proto/version.ts';
import type { MethodRequest } from '../../../server/api/rpc/method.ts';
import { earlierPerson, targetOfLink } from '../../../server/api/rpc/methods/ack-link.ts';
import type { LeaderContext } from '../../../server/leader/context.ts';
import type { CursorLeases } from '../../../server/leader/cursor-leases.ts';
import { expireMaintenance } from '../../../server/leader/expire-maintenance.ts';
import { expireProblems } from '../../../server/leader/expire-problems.ts';
import { startLeaderMonitor } from '../../../server/leader/self-monitoring/leader-monitor.ts';
import type { Delivery } from '../../../server/notify/deliver/delivery.ts';
import { NotifyTask } from '../../../server/notify/leader-task.ts';
import type { DeliveryResult, Notification } from '../../../server/notify/notification.ts';
import { readAvailability } from '../../../server/state/fsm/availability/read.ts';
import { holdingRootOf, plannedOfFailure } from '../../../server/state/fsm/causes/held-back.ts';
import type { CommandBody } from '../../../server/state/fsm/command.ts';
import type { StateRecord } from '../../../server/state/fsm/core-state.ts';
import { Fsm } from '../../../server/state/fsm/fsm.ts';
import { incidentAlerts } from '../../../server/state/fsm/problems/acknowledgements.ts';
import { isRestored } from '../../../server/state/fsm/restore-snapshot.ts';
import { namedOf } from '../../../server/state/fsm/silences/planned-suppression.ts';
import { stateOf, viewState } from '../../../server/state/fsm/snapshot.ts';
import { silent } from '../../server/fakes.ts';
import { FsmHarness, membershipOf } from '../../server/fsm-harness.ts';
import { acknowledge } from '../../server/notify/commands.ts';
import { Fleet } from '../../server/notify/fleet.ts';
import { webhook } from '../../server/notify/receivers.ts';
import { chat } from '../../server/notify/teams.ts';
import { ProblemSubscriber } from '../checkers/problem-events.ts';
import { Violations } from '../checkers/violations.ts';
import { VirtualClock, wallStartMs } from '../machine/clock.ts';
import {
  type Action,
  type Failure,
  guestOf,
  type History,
  nameOf,
  type Observed,
  type Program,
  type Quiet,
  Refusals,
  replacedAfterS,
  type Told,
} from '../model/history.ts';
import { dayS, Truth } from '../model/truth.ts';
import { steadyHost, type Thing } from '../pairs/fleet.ts';
import { checkIdOf, dependsOn } from '../pairs/play.ts';

/** The history begins a week after its fleet was registered, so that the start periods are over. */
const startS = 7 * dayS;
/** After a step, every timer is on time for this long. */
const attentiveS = 80;
/** Then the clock jumps by a twelfth of the time since that step, up to this. */
const jumpSMax = 1_800;
/** After a jump, the tasks run for a round of probes and a round of warnings. */
const roundS = 3;
/** The stored state must not name a removed receiver after this time. */
const forgottenWithinS = 590;

type Subject = Record<'node' | 'check' | 'service', string> & { readonly offset?: number };
type Step = readonly [atS: number, take: () => void];

/** The leader's tasks wake up every second. A jump lets all the timers that it passes run once, at its end. */
class JumpingClock extends VirtualClock {
  readonly #pending = new Set<() => void>();
  #jumpedMs = 0;
  /** How far the wall clock has been set ahead. */
  steppedMs = 0;

  override nowMs(): number {
    return super.nowMs() + this.#jumpedMs;
  }

  override wallMs(): number {
    return wallStartMs + this.steppedMs + Math.floor(this.nowMs());
  }

  override after(delayMs: number, run: () => void): Timer {
    const dueMs = this.nowMs() + delayMs;
    let timer: Timer | undefined;
    const schedule = () => {
      timer?.cancel();
      timer = super.after(Math.max(0, dueMs - this.nowMs()), () => {
        this.#pending.delete(schedule);
        run();
      });
    };
    this.#pending.add(schedule);
    schedule();
    return { cancel: () => void (this.#pending.delete(schedule) && timer!.cancel()) };
  }

  jump(ms: number): void {
    this.#jumpedMs += ms;
    for (const schedule of this.#pending) schedule();
  }
}

class JumpingTask extends NotifyTask {
  /** A jump of the clock is no stall. */
  override get stalledMs(): number {
    return 0;
  }
}

export class LongPlay {
  readonly violations = new Violations();
  /** Subscribers to `problem.*`. The second one starts from the open problems at each election. */
  #subscribers = [new ProblemSubscriber()];
  readonly #history: History;
  readonly #things: readonly Thing[];
  readonly #clock = new JumpingClock();
  readonly #harness = new FsmHarness();
  readonly #fleet = new Fleet(this.#harness);
  readonly #told: Told[] = [];
  readonly #refusals: Refusals;
  /** By receiver and thing, the link of the newest message; '' if that message was also about something else. */
  readonly #links = new Map<string, string>();
  readonly #clicks = new Set<Action>();
  #restoredS = -Infinity;
  #config: NotifyConfig;
  #term = new AbortController();
  #task!: NotifyTask;
  #delivery!: Delivery;

  constructor(history: History) {
    this.#history = history;
    this.#config = configOf(history, 0);
    this.#refusals = new Refusals(history);
    this.#things = history.fleet.groups.flat();
  }

  async run(): Promise<Observed> {
    const { failures, quiets, actions, endS, teams } = this.#history;
    this.#register();
    this.#clock.jump(startS * 1_000);
    this.#lead();
    this.#keepComparing();
    let backup: readonly StateRecord[] = [];
    const steps: Step[] = [
      ...actions.flatMap((action) => this.#restoreSteps(action)),
      ...failures.flatMap(({ thing, fromS, toS }) =>
        [fromS, toS].map((atS) => [atS, () => this.#report(thing, atS)] as const),
      ),
      ...quiets.flatMap((quiet) =>
        [quiet.fromS, quiet.toS].map((atS) => [atS, () => this.#setQuiet(quiet, atS)] as const),
      ),
      ...actions.map((action) => [action.atS, () => this.#act(action)] as const),
      ...teams!.refusals.flatMap(({ fromS, toS }) => [fromS, toS].map((atS) => [atS, () => {}] as const)),
      ...failures.flatMap((failure) => this.#laterSteps(failure)),
      ...actions.flatMap((action) => this.#deploymentSteps(action)),
      ...actions.flatMap((action) => this.#removalSteps(action)),
      // The weekends begin on time.
      ...Array.from(
        { length: (endS / dayS + 5) / 7 },
        (_, week) => [(7 * week + 2) * dayS, () => {}] as const,
      ),
      [
        endS / 2,
        () => {
          backup = structuredClone(viewState(this.#state).records);
        },
      ],
      [endS, () => {}],
    ];
    for (const [atS, take] of steps.sort(([a], [b]) => a - b)) {
      await this.#runUntil(atS);
      this.#setClocks();
      take();
    }
    const now = { ...this.#harness, leaderlessSinceWallMs: null };
    // The uptime shows a week that the clocks have skipped as unknown.
    const withoutSkipped = (shownS: number) =>
      actions.reduce(
        (s, { what, atS }) =>
          what === 'all clocks are set a week ahead' && s > atS ? Math.max(atS, s - 7 * dayS) : s,
        shownS,
      );
    const recorded = this.#things.flatMap(({ kind, name }) => {
      if (kind !== 'website') return [];
      const { spans } = readAvailability(
        this.#state,
        { kind: 'node', name, sinceWallMs: 0, dayStartsWallMs: [] },
        now,
      );
      return spans.map(({ fromWallMs, status }) => ({
        name,
        status,
        fromS: withoutSkipped((fromWallMs - wallStartMs) / 1_000 - startS),
      }));
    });
    const told = [...this.#told];
    await this.#restore(backup);
    return { told, recorded, clicks: this.#clicks, ...this.#refusals };
  }

  /** The replacement of a retired host, the runs of a crash loop, and the services that need some time after a reboot. */
  #laterSteps({ thing, how, loop, isRetired, fromS, toS }: Failure): Step[] {
    if (isRetired) return [[toS + replacedAfterS, () => this.#report(thing, toS + replacedAfterS)]];
    const steps: Step[] = [];
    for (const each of how === 'is shut down' ? this.#things : [])
      if (each.on === thing && each.kind === 'service')
        steps.push([toS + 10, () => this.#report(each, toS + 10)]);
    for (let atS = fromS; loop !== undefined && atS < toS; atS += loop.runS + loop.pauseS) {
      if (atS > fromS) steps.push([atS, () => this.#report(thing, fromS)]);
      steps.push([atS + loop.runS, () => this.#deregister(thing)]);
    }
    if (loop !== undefined && loop.runS < 60) steps.unshift([fromS - 0.5, () => this.#deregister(thing)]);
    return steps;
  }

  /** A canary runs beside the old instance, and serves while that instance is replaced. */
  #deploymentSteps(action: Action): Step[] {
    if (action.what !== 'is deployed' && action.what !== 'is deployed with a canary') return [];
    const { thing, atS } = action;
    const replace: Step[] = [
      [atS, () => this.#deregister(thing)],
      [atS, () => this.#startInstance(thing)],
      [atS + 50, () => this.#report(thing, atS)],
    ];
    if (action.what === 'is deployed') return replace;
    const { node } = thing;
    const name = `${thing.name}-canary`;
    return [
      [atS - 25, () => this.#fleet.addService(node, name, { name: thing.name })],
      [atS - 25, () => this.#fleet.setCheck(node, name, 'critical', { service: name })],
      [atS - 5, () => this.#fleet.setCheck(node, name, 'passing', { service: name })],
      ...replace,
      [atS + 55, () => this.#deregister({ ...thing, name })],
    ];
  }

  /** No program refuses messages, so nothing waits for one that is removed. */
  #removalSteps(action: Action): Step[] {
    if (action.what !== 'is removed') return [];
    // An open warning about the servers notes that nothing more is sent to the receiver.
    const givenUp = JSON.stringify({ name: action.receiver, sent: 2 });
    const search = () => {
      // The list of acknowledgements is history, which newer rows push out.
      const left = viewState(this.#state).records.find(
        ([kind, row]) =>
          kind !== 'acknowledgement' &&
          new RegExp(`["/]${action.receiver}["/]`).test(JSON.stringify(row).replace(givenUp, '')),
      );
      if (left === undefined) return;
      const text = `at ${Math.round(this.#nowS)} s, ${action.receiver} is still in ${JSON.stringify(left)}`;
      this.violations.add('a removed receiver leaves nothing behind', text);
    };
    return [[action.atS + forgottenWithinS, search]];
  }

  #startInstance({ node, name }: Thing): void {
    this.#fleet.addService(node, name);
    this.#fleet.setCheck(node, name, 'critical', { service: name });
  }

  #deregister({ node, name }: Thing): void {
    this.#fleet.record(node, { kind: 'service.remove', service: name });
  }

  /** The disk of the only server goes back to an image. The agents then show the loss, and report again. */
  #restoreSteps(action: Action): Step[] {
    if (action.what !== 'the servers are restored') return [];
    let image: readonly StateRecord[] = [];
    const restore = () => {
      this.#term.abort();
      const { events, index } = this.#state;
      this.#harness.fsm.replace(stateOf(image));
      this.#subscribers = [];
      this.#harness.beginTerm();
      this.#write({ kind: 'events.skip', to: Math.max(events.last, index) + 1_000, reason: 'restored' });
      this.#subscribers = [new ProblemSubscriber([...this.#state.announced.values()])];
      this.#restoredS = this.#nowS;
      // After a gap, a subscriber reads the open alerts again.
      const alerts = [...this.#state.announced.values()].filter(({ Kind }) => Kind.startsWith('alert.'));
      const open = new Map(
        alerts.map(({ Node, Check, Service, To }) => [
          this.#nameOf({ node: Node, check: Check, service: Service }, ''),
          To,
        ]),
      );
      this.#told.push({ ...noMessage, receiver: 'subscriber', kind: 'restored', atS: this.#nowS, open });
      for (const each of this.#things)
        if (
          this.#history.failures.some(
            ({ thing, fromS, toS }) =>
              thing === each && [fromS, toS].some((atS) => action.backupS < atS && atS <= action.atS),
          )
        )
          this.#report(each, action.atS);
      this.#lead();
    };
    const save = () => {
      image = structuredClone(viewState(this.#state).records);
    };
    return [
      [action.backupS, save],
      [action.atS, restore],
      [action.atS + 95, () => {}],
    ];
  }

  /** Restores a backup here, and then in a new cluster. Only the subscribers are judged. */
  async #restore(backup: readonly StateRecord[]): Promise<void> {
    const records = encode(backup.filter(isRestored));
    for (const id of ['same cluster', 'new cluster']) {
      if (id === 'new cluster') {
        this.#term.abort();
        this.#harness.fsm.replace(new Fsm({ logId: 'log-2', membership: membershipOf(['id-s1']) }).state);
        this.#write({ kind: 'level.raise', level: commandLevels.supported });
        this.#subscribers = [new ProblemSubscriber()];
        this.#lead();
      }
      this.#write({ kind: 'restore.begin', id });
      this.#write({ kind: 'restore.piece', id, number: 1, records });
      this.#write({ kind: 'restore.finish', id, pieces: 1 });
      // No agent confirms the problems of the new cluster, so they are opened after 90 s.
      await this.#clock.settleFor(100_000);
      this.#disagree(this.#difference());
    }
    this.#term.abort();
  }

  /** The leader needs some seconds to notice a change, so only a difference that stays is an error. */
  #keepComparing(before = '', times = 0): void {
    if (this.#nowS >= this.#history.endS) return;
    // After a restore, the problems wait for their agents.
    const difference = this.#nowS < this.#restoredS + 100 ? '' : this.#difference();
    // A problem with a parent is opened only after the wait for a verdict about that parent.
    const mayWait = this.#things.some(({ name, dependsOn }) => dependsOn && difference.includes(name));
    if (difference === before && times >= (mayWait ? 25 : 1)) this.#disagree(difference);
    this.#clock.after(3_001, () => this.#keepComparing(difference, difference === before ? times + 1 : 1));
  }

  /** Compares the subscribers with the problems that the servers count. */
  #difference(): string {
    const [state, wallMs] = [this.#state, this.#clock.wallMs()];
    // The list has no durations, so it lacks the limit of 24 hours for the maintenance of a parent.
    const isOldBehindMaintenance = (problem: Problem) =>
      wallMs - problem.sinceWallMs > (dayS - 60) * 1_000 && holdingRootOf(state, problem, wallMs)?.isSilenced;
    // A paused problem keeps its last suppression, and that of a whole service follows from its causes.
    const isSuppressed = (problem: Problem) =>
      problem.kind === 'service' || problem.paused === 'deregistered' || isOldBehindMaintenance(problem)
        ? null
        : (plannedOfFailure(state, namedOf(problem), wallMs) ?? holdingRootOf(state, problem, wallMs)) !==
          null;
    return (
      this.#subscribers
        .map((each) => each.difference(state, this.#clock.nowMs(), isSuppressed))
        .find(Boolean) ?? ''
    );
  }

  #disagree(text: string): void {
    if (text !== '') this.violations.add('subscribers agree', `at ${Math.round(this.#nowS)} s, ${text}`);
  }

  get #nowS(): number {
    return this.#clock.nowMs() / 1_000 - startS;
  }

  get #state() {
    return this.#harness.fsm.state;
  }

  async #runUntil(atS: number): Promise<void> {
    const stepS = this.#nowS;
    const runFor = (seconds: number) =>
      this.#clock.settleFor(Math.round(Math.min(seconds, atS - this.#nowS) * 1_000));
    await runFor(attentiveS);
    while (this.#nowS < atS) {
      const refusals = this.#refusals.firstRefusedS.size;
      const jumpS = Math.min((this.#nowS - stepS) / 12, jumpSMax, atS - this.#nowS - roundS);
      this.#jump(Math.max(0, Math.floor(jumpS)) * 1_000);
      await runFor(roundS);
      // The first refused message starts the wait for the warning about that chat.
      if (this.#refusals.firstRefusedS.size > refusals) await runFor(2 * attentiveS);
    }
  }

  #jump(ms: number): void {
    // A warning that is refused would be tried all the time. Without this, the leader would forget that failure.
    for (const health of this.#delivery.health.values())
      if (this.#clock.nowMs() - health.lastMs <= 10_000)
        Object.assign(health, { lastMs: health.lastMs + ms });
    this.#clock.jump(ms);
  }

  #setClocks(): void {
    this.#harness.clusterMs = Math.floor(this.#clock.nowMs());
    this.#harness.wallMs = this.#clock.wallMs();
  }

  #write(body: CommandBody) {
    this.#setClocks();
    // Each commit of the harness takes a second.
    this.#harness.clusterMs -= 1_000;
    this.#harness.wallMs -= 1_000;
    return this.#harness.commit(body);
  }

  #register(): void {
    this.#write({ kind: 'level.raise', level: commandLevels.supported });
    this.#write({ kind: 'notify.linkKey', key: 'key' });
    this.#fleet.addHost(steadyHost);
    for (const host of this.#things)
      if (host.kind === 'host') this.#fleet.addHost(host.name, { address: this.#ipOf(host) });
    this.#apply(this.#things);
    for (const each of this.#things) if (each.kind !== 'host') this.#report(each, -1);
    this.#harness.onChange(() => {
      this.#harness.events.length = 0;
      for (const event of this.#harness.log.splice(0)) {
        for (const subscriber of this.#subscribers) this.#disagree(subscriber.apply(event));
        this.#hear(event);
      }
    });
  }

  #ipOf(host: Thing): string {
    return `192.0.2.${this.#things.indexOf(host) + 1}`;
  }

  /** Applies the websites and jobs among `things`, and removes all others. */
  #apply(things: readonly Thing[]): void {
    const ofKind = (kind: Thing['kind']) => things.filter((each) => each.kind === kind);
    const receiversOf = (each: Thing) =>
      this.#history.teams!.ofShop.includes(each) && { receivers: ['shop', '!ops'] };
    this.#fleet.applyFiles(
      {
        targets: ofKind('website').map((each) => ({
          name: each.name,
          checks: [
            {
              id: 'port',
              http: `http://${each.isAtAddress ? this.#ipOf(each.dependsOn!) : 'example.com'}/`,
              interval: '10s',
            },
          ],
          ...(!each.isAtAddress && dependsOn(each)),
          ...receiversOf(each),
        })),
        cron_jobs: ofKind('job').map((each) => ({ name: each.name, every: '24h', ...receiversOf(each) })),
      },
      true,
    );
  }

  /** Reports the status that the thing has at `atS`, as its agent or gossip would. */
  #report(thing: Thing, atS: number): void {
    const { kind, name, node } = thing;
    const fleet = this.#fleet;
    const how = this.#history.failures.find(
      (each) => each.thing === thing && each.fromS <= atS && atS < each.toS,
    )?.how;
    const status = how === undefined ? 'passing' : how === 'has a warning' ? 'warning' : 'critical';
    const isRetired = this.#history.failures.some(
      (each) => each.isRetired && each.thing.name === node && each.toS === atS,
    );
    if (isRetired) {
      if (kind === 'host') this.#write({ kind: 'node.retire', node, isLeaving: false });
    } else if (kind === 'website')
      fleet.setTarget(
        name,
        status,
        status === 'critical' ? 'HTTP GET http://example.com/: 502 Bad Gateway' : '',
        status === 'critical' || undefined,
      );
    else if (kind === 'job') fleet.report(name, how === undefined ? 'passing' : 'critical');
    else if (kind !== 'host') {
      if (kind === 'service' && this.#state.catalog.service(node, name) === undefined)
        fleet.addService(node, name);
      fleet.setCheck(node, name, status, { ...dependsOn(thing), service: kind === 'service' ? name : '' });
    } else if (how === 'is shut down') fleet.shutDown(name);
    else if (how !== undefined) fleet.fail(name);
    else {
      fleet.start(name);
      const hasBooted = this.#history.failures.some(
        (each) => each.thing === thing && each.toS === atS && each.how === 'is shut down',
      );
      for (const each of this.#things.filter(({ on }) => on === thing))
        if (hasBooted && each.kind === 'service') this.#startInstance(each);
        else this.#report(each, atS);
    }
  }

  #setQuiet({ thing, way, fromS, toS, isEndedByHand, isEndedByRemoval }: Quiet, atS: number): void {
    const { kind, name, node } = thing;
    if (atS === toS && isEndedByRemoval) {
      if (kind !== 'website') return;
      this.#apply(this.#things.filter((each) => each !== thing));
      this.#apply(this.#things);
      this.#report(thing, atS);
      return;
    }
    const id = `${name} ${fromS}`;
    const match = {
      node,
      service: kind === 'service' ? name : '',
      check: kind === 'check' ? name : '',
      tag: '',
      labels: {},
    };
    const durationMs = (toS - fromS + (isEndedByHand ? 3_600 : 0)) * 1_000;
    const silence = { id, by: 'ann', reason: 'work', match, startWallMs: null, durationMs, recurring: null };
    if (atS === toS && !isEndedByHand) return;
    if (way === 'maintenance mode')
      this.#write({ kind: 'fleet.maintenance', node, enable: atS === fromS, reason: 'work' });
    else if (way === 'silence')
      this.#write(atS === fromS ? { kind: 'silence.put', silence } : { kind: 'silence.remove', id });
    else if (atS === fromS)
      this.#write({ kind: 'silence.putMaintenance', silence, announcement: '', accessorId: '' });
    else this.#write({ kind: 'silence.endMaintenance', id, action: 'ended', by: 'ann', accessorId: '' });
  }

  #act(action: Action): void {
    if (action.what === 'is acknowledged') {
      const { thing } = action;
      this.#write(
        acknowledge({ node: thing.node, check: thing.kind === 'website' ? 'port' : checkIdOf(thing) }),
      );
    } else if (action.what === 'is acknowledged by link') {
      if (this.#click(action.receiver, action.thing)) this.#clicks.add(action);
    } else if (action.what === 'all clocks are set a week ahead') {
      const stepMs = 7 * dayS * 1_000;
      this.#clock.steppedMs += stepMs;
      this.#write({ kind: 'clock.step', stepMs });
    } else if (action.what === 'the duty is handed over' || 'receiver' in action) {
      this.#config = configOf(this.#history, action.atS);
      this.#task.reload();
    } else if (action.what === 'the leader is killed') {
      this.#term.abort();
      // The next leader knows only what a snapshot has.
      this.#harness.fsm.replace(stateOf(structuredClone(viewState(this.#state).records)));
      this.#subscribers[1] = new ProblemSubscriber([...this.#state.announced.values()]);
      this.#harness.beginTerm();
      this.#lead();
    }
  }

  /** Does what the leader does for a link. Returns false if there is no link that still works. */
  #click(receiver: string, { name }: Thing): boolean {
    const link = this.#links.get(`${receiver} ${name}`);
    if (!link || new Truth(this.#history, this.#nowS).isRemoved(receiver)) return false;
    const { incident = '', signature = '' } = Object.fromEntries(new URL(link).searchParams);
    const request = { consensus: this.#harness, context: { notify: { config: () => this.#config } } };
    // The signature decides, and not the name of the receiver beside it.
    const target = targetOfLink(request as unknown as MethodRequest, {
      incident,
      signature,
      receiver: 'ops',
    });
    // The link belongs to an incident, whose members change. A customer confirms only if its page lists this thing alone.
    const listed = incidentAlerts(this.#state, incident, target.receiver) ?? [];
    if (listed.map(({ alert }) => this.#nameOf(alert, '')).join() !== name) return false;
    const body = { ...target, by: guestOf(receiver) };
    if (earlierPerson(this.#state, body) === null) this.#write({ kind: 'notify.acknowledge', ...body });
    return true;
  }

  #lead(): void {
    this.#term = new AbortController();
    const { signal } = this.#term;
    setMaxListeners(0, signal);
    const clock = this.#clock;
    const { onChange } = this.#harness;
    const leader = {
      ...{ id: 'id-s1', datacenter: 'dc1', clock, onChange, retention: {}, storeBytesMax: 2 ** 30 },
      random: { unit: () => 0.5 },
      logger: { ...silent, error: (text: string) => this.violations.add('no errors', text) },
      events: { logId: 'log-1', gaps: [], awaited: null, onAppend: onChange },
      notify: {
        config: () => this.#config,
        makeReceiver: async ({ name, url }: { name: string; url: string }) => ({
          name,
          send: async (each: Notification) =>
            this.#receive(each, Number(new URL(url).searchParams.get('version'))),
        }),
      },
      state: () => this.#state,
      clusterMs: () => Math.floor(clock.nowMs()),
      propose: async (body: CommandBody) => this.#write(body),
      raftStatus: () => ({ term: 1, lastIndex: 0, applied: 0, membership: membershipOf(['id-s1']) }),
      probeSelf: async () => ({
        problem: '',
        space: null,
        usages: null,
        notify: null,
        appliedNotify: null,
        nowMs: clock.nowMs(),
      }),
    } as unknown as LeaderContext;
    this.#task = new JumpingTask(leader, leader.notify);
    // No subscriber has a cursor.
    this.#delivery = startLeaderMonitor(leader, this.#task, {} as CursorLeases, signal).delivery;
    this.#task.start(signal, this.#delivery);
    void expireMaintenance(leader, signal);
    void expireProblems(leader, signal);
  }

  #receive(notification: Notification, destination: number): DeliveryResult {
    const { receiver: name, kind, title, text, alerts: listed, total, ackUrl } = notification;
    const receiver = addressOf(name);
    const refusal = this.#refusals.refuses(receiver, this.#nowS, listed);
    if (refusal)
      return refusal.isRejection
        ? { kind: 'rejected', reason: 'HTTP 400' }
        : { kind: 'retry', reason: 'HTTP 404' };
    const alerts = kind === 'restored' ? [] : listed;
    if (kind === 'restored') {
      const open = new Map(listed.map((alert) => [this.#nameOf(alert, title), alert.status]));
      this.#told.push({ ...noMessage, receiver, destination, kind, title, text, open, atS: this.#nowS });
    }
    for (const alert of kind === 'acknowledged' ? [] : listed)
      this.#links.set(`${receiver} ${this.#nameOf(alert, title)}`, total === 1 ? ackUrl : '');
    // The warnings about the servers know their receivers only by name, so a renamed one misses their end.
    for (const alert of alerts.filter(({ check }) => name === receiver || !check.startsWith('_server')))
      this.#note(alert, {
        receiver,
        destination,
        kind,
        status: alert.status,
        title,
        text,
        hasEnded: alert.resolvedWallMs !== null,
      });
    return { kind: 'delivered', detail: 'HTTP 200' };
  }

  /** A subscriber to `alert.*` is judged like a receiver. It gets no events that only add to `Affects`. */
  #hear({
    Kind,
    Node: node,
    Check: check,
    Service: service,
    From,
    To: to,
    Output: title,
  }: HealthEvent): void {
    if (!Kind.startsWith('alert.') || From === to || check.startsWith('_server')) return;
    // After a gap, an alert that lasts is ended and opened again in one step.
    if (title.includes('This problem still exists')) return;
    const kind = to === 'passing' ? 'resolved' : 'firing';
    const status = title.includes(' was removed') ? '' : to;
    this.#note({ node, check, service }, { receiver: 'subscriber', kind, status, title, text: '' });
  }

  #note(alert: Subject, told: Omit<Told, 'name' | 'atS'>): void {
    this.#told.push({ ...told, name: this.#nameOf(alert, told.title), atS: this.#nowS });
  }

  #nameOf(alert: Subject, title: string): string {
    // A customer's chat does not read which receiver is broken.
    const warning = this.#state.serverWarnings.get(alert.offset ?? 0);
    if (warning?.kind === 'delivery') return `receiver ${warning.subject}`;
    const own = this.#things.find(
      (each) => each.node === alert.node && (each.kind === 'website' || checkIdOf(each) === alert.check),
    );
    return nameOf(own, alert, title);
  }
}

/** Returns the rules at `atS`. Each hand-over also renames `pager`, which must change nothing for that receiver. */
function configOf(history: History, atS: number): NotifyConfig {
  const { getsRest, ofNobody } = history.teams!;
  const truth = new Truth(history, atS);
  const { onDuty } = truth;
  const urlOf = (name: string) =>
    `https://example.com/${name}?version=${truth.changesOf(name).filter(({ what }) => what === 'gets another destination').length}`;
  const chats = ['ops', 'relief', 'shop'].map((name) =>
    chat(name, { url: urlOf(name), ...(name === onDuty && getsRest ? {} : { default: name === onDuty }) }),
  );
  const programs = history.programs!.filter(({ name }) => name !== 'subscriber' && !truth.isRemoved(name));
  const receiverOf = (name: string) => (name === 'pager' ? `pager-${onDuty}` : name);
  const routeOf = ({ name, delayS, repeatS, groupS, node, isForWeekends, hearsEveryChange }: Program) => {
    const next = programs.find(({ escalatedFrom }) => escalatedFrom === name);
    return {
      receiver: receiverOf(name),
      match: { severity: 'critical' as const, ...(node && { node }) },
      delay: `${delayS}s`,
      flapping: !hearsEveryChange,
      ...(repeatS && { repeat: `${repeatS}s` }),
      ...(groupS && { group: 'datacenter', group_wait: '5s', group_interval: `${groupS - 5}s` }),
      ...(isForWeekends && { weekdays: ['sat' as const, 'sun' as const] }),
      ...(next && { escalate_after: `${next.delayS - delayS}s`, escalate_to: next.name }),
    };
  };
  return notifyConfigOf({
    page_url: 'https://rollcall.example.com',
    receivers: [
      ...chats,
      ...programs.map(({ name }) => ({
        ...webhook(receiverOf(name)),
        url: urlOf(name),
        default: false,
      })),
    ],
    routes: [
      ...(ofNobody ? [{ receiver: 'nobody', match: { node: ofNobody.node } }] : []),
      ...programs.filter(({ escalatedFrom }) => !escalatedFrom).map(routeOf),
    ],
  });
}

const noMessage = { name: '', status: '', title: '', text: '' };

function addressOf(receiver: string): string {
  return receiver.split('-')[0]!;
}
