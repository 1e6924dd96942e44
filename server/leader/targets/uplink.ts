/**
 * Collects the signs from which `uplink-verdict.ts` decides whether our own connection may be the reason why
 * targets are silent.
 *
 * An episode begins when a target outside falls silent, and ends as soon as anything outside answers: a check
 * of an agent, or a test of the leader. Targets that fall silent within one episode do so together. A
 * target that was failing before has a fault of its own, and proves nothing.
 */
import type { ParamsOf } from '../../../proto/rpc/rpc.ts';
import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import { runSliced, type Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { targetCheckId } from '../../../proto/schema/constants.ts';
import { reachedHostOf } from '../../../proto/schema/definitions/applied.ts';
import { endpointOf } from '../../../proto/schema/definitions/own-address.ts';
import type { CheckDefinition, CheckSpec } from '../../../proto/schema/definitions.ts';
import type { UplinkDoubt } from '../../../proto/schema/result-cause.ts';
import { refusalOn } from '../../state/fsm/applied/definitions.ts';
import type { AppliedRow } from '../../state/fsm/applied/state.ts';
import { mayCheckTarget } from '../../state/fsm/applied-selection.ts';
import { ruleOf } from '../../state/fsm/former-rules.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import { doubtToStore, storedDoubtOf } from '../../state/fsm/uplink-doubt.ts';
import type { LeaderContext } from '../context.ts';
import { detectionTimeOf } from './detection-time.ts';
import { type Candidate, noOutside, OutsideHosts, type Probe, testTimeoutMs } from './outside-hosts.ts';
import { judgeUplink, type Sign, type UplinkVerdict } from './uplink-verdict.ts';

export type UplinkLeader = Pick<LeaderContext, 'clock' | 'state' | 'outside'> &
  Partial<Pick<LeaderContext, 'id' | 'notify'>>;

/** How often names are resolved again, and the leader finds out which hosts it reaches. */
const learnMs = 10 * 60_000;
/** The same while it reaches none, as when the server has started before its network. */
const relearnMs = 60_000;
/** The pause between the tests of an episode is a tenth of its length, within these limits. */
const testPauseMs = { min: testTimeoutMs, max: 60_000 };
/** An answer spares the test for this long, so that a mass failure does not cause a flood of connections. */
const freshMs = 1_000;
/** Agents report every 3 s. */
const reportMs = 5_000;
/** The verdict does not wait for the next run of a check with a longer interval. */
const awaitedIntervalMsMax = 60_000;

/** A check of a target that needs the network. */
interface NetworkCheck {
  readonly definition: CheckDefinition;
  readonly host: string;
  /** Whether its success is an answer of `host`. A UDP check also passes without one, and DNS has caches. */
  readonly showsAnswer: boolean;
  /** Set if it connects by TCP or pings, which the leader can do too. */
  readonly probe: Probe | null;
  answeredMs?: number;
}

interface Episode {
  readonly sinceMs: number;
  endedMs: number | null;
  verdict: Exclude<UplinkVerdict, 'works'>;
  /** The checks that have worked until this episode, by `targetCheckId`. */
  readonly silent: Map<string, Sign>;
  /** `judged` follows in the round after the first test. Until then, something may be about to answer. */
  phase: 'testing' | 'tested' | 'judged';
  nextTestMs: number;
}

export class Uplink {
  readonly #leader: UplinkLeader;
  readonly #signal: AbortSignal;
  readonly #wake: () => void;
  readonly #hosts: OutsideHosts;
  readonly #checks = new WeakMap<AppliedRow, Map<string, NetworkCheck>>();
  /** The newest episode, which may have ended. */
  #episode: Episode | null = null;
  /** The episode of each silent check, by `targetCheckId`. Each round rebuilds the map. */
  #members = new Map<string, Episode>();
  #membersBefore = new Map<string, Episode>();
  /** When anything outside has last answered. */
  #answeredMs = -Infinity;
  /** When all names were last resolved. */
  #renewedMs = -Infinity;
  #learnt = { config: undefined as unknown, revision: -1, againMs: 0, isRunning: false };

  /** `wake` asks for a new round, because a check may be waiting for the test. */
  constructor(leader: UplinkLeader, signal: AbortSignal, wake: () => void) {
    this.#leader = leader;
    this.#signal = signal;
    this.#wake = wake;
    this.#hosts = new OutsideHosts(leader.outside ?? noOutside, leader.clock, () => {
      this.#answeredMs = leader.clock.nowMs();
      if (this.#open !== null) wake();
    });
  }

  /** How long nothing outside has answered, if that casts doubt on the connection; otherwise 0. */
  get doubtedMs(): number {
    const open = this.#open;
    return open === null || open.verdict === 'unclear' ? 0 : this.#leader.clock.nowMs() - open.sinceMs;
  }

  get #open(): Episode | null {
    return this.#episode?.endedMs === null ? this.#episode : null;
  }

  /** Notes the successful runs in the report of an agent. */
  noteRuns({ node, times }: ParamsOf<'targets.report'>): void {
    const { applied, agentTargets } = this.#leader.state();
    for (const [target, id, ageMs] of times?.runs ?? []) {
      const row = agentTargets.get(node)?.has(target) ? applied.targets.get(target) : undefined;
      const check = row && this.#checksOf(row).get(id);
      if (!check?.showsAnswer || !this.#hosts.placeOf(check.host).isOutside) continue;
      check.answeredMs = Math.max(check.answeredMs ?? -Infinity, this.#leader.clock.nowMs() - ageMs);
      this.#answeredMs = Math.max(this.#answeredMs, check.answeredMs);
    }
  }

  /** Call this before each comparison of all targets. */
  *beginRound(): Work<void> {
    const nowMs = this.#leader.clock.nowMs();
    [this.#membersBefore, this.#members] = [this.#members, new Map()];
    void this.#learn();
    const open = this.#open;
    if (open === null) return;
    const isTested = open.phase !== 'testing';
    const hasMembers = this.#membersBefore.values().some((episode) => episode === open);
    const verdict = hasMembers ? judgeUplink(yield* this.#signs(open), open.verdict) : 'works';
    if (verdict === 'works') {
      open.endedMs = nowMs;
      // A test that has run while the connection returned may have found only some of the hosts.
      if (open.verdict !== 'unclear') this.#learnt.againMs = nowMs + reportMs;
      return;
    }
    if (isTested) [open.verdict, open.phase] = [verdict, 'judged'];
    if (nowMs >= open.nextTestMs) void this.#test(open);
  }

  /**
   * Call this in each round for each check for which the agents get no answer. `stored` is its row in the
   * catalog. With `isTesting`, the row should stay as it is, which lasts at most `testTimeoutMs`.
   */
  doubtAbout(row: AppliedRow, stored: CheckRow): { doubt?: UplinkDoubt; isTesting?: true } {
    const check = this.#checksOf(row).get(stored.id);
    if (check === undefined || !this.#hosts.placeOf(check.host).isOutside || this.#isOnlyRemote(row))
      return {};
    const key = targetCheckId(row.name, stored.id);
    const episode = this.#episodeOf(key, check, stored);
    if (episode === null) return {};
    this.#members.set(key, episode);
    if (hasWorked(stored) && check.showsAnswer)
      episode.silent.set(key, { name: row.name, ...this.#hosts.placeOf(check.host), state: 'silent' });
    if (episode.endedMs === null && episode.phase !== 'judged') return { isTesting: true };
    if (episode.verdict === 'unclear' || this.#isParent(row)) return {};
    return { doubt: ruleOf(this.#leader.state(), doubtToStore)(episode.verdict) };
  }

  /** Returns null for a check that fails by itself. */
  #episodeOf(key: string, { definition }: NetworkCheck, stored: CheckRow): Episode | null {
    const nowMs = this.#leader.clock.nowMs();
    const known = this.#membersBefore.get(key);
    if (known !== undefined) {
      // Until the check has run again, its result is still the one from the time without a connection.
      if (known.endedMs === null || nowMs < known.endedMs + detectionTimeOf(definition).recoveryMs)
        return known;
      // The connection may have been lost again before that run.
      return known.verdict === 'lost' ? this.#begin() : null;
    }
    const inherited = ruleOf(this.#leader.state(), storedDoubtOf)(stored);
    if (inherited !== undefined && this.#answeredMs === -Infinity) {
      const open = this.#begin();
      if (open.verdict !== 'lost') open.verdict = inherited;
      return open;
    }
    if (inherited !== undefined) return this.#ended(inherited);
    if (stored.status === 'critical' && !stored.isPrediction) return null;
    if (stored.status === 'stale') return this.#open;
    // A run that has begun without a connection can fail after its return.
    const last = this.#episode;
    const isLate =
      last?.verdict === 'lost' && nowMs < (last.endedMs ?? nowMs) + definition.timeoutMs + reportMs;
    if (isLate) return last;
    return nowMs < this.#answeredMs + freshMs ? null : this.#begin();
  }

  /** Returns the open episode, or begins one. */
  #begin(): Episode {
    if (this.#open !== null) return this.#open;
    const sinceMs = this.#leader.clock.nowMs();
    this.#episode = {
      sinceMs,
      endedMs: null,
      verdict: 'unclear',
      silent: new Map(),
      phase: 'testing',
      nextTestMs: 0,
    };
    void this.#test(this.#episode);
    return this.#episode;
  }

  /** Stands for an episode of an earlier leader, which has ended when something answered this one. */
  #ended(verdict: UplinkDoubt): Episode {
    const endedMs = this.#answeredMs;
    return { sinceMs: endedMs, endedMs, verdict, silent: new Map(), phase: 'judged', nextTestMs: Infinity };
  }

  async #test(episode: Episode): Promise<void> {
    const { clock } = this.#leader;
    episode.nextTestMs = Infinity;
    await this.#hosts.test();
    const pauseMs = Math.min(
      testPauseMs.max,
      Math.max(testPauseMs.min, (clock.nowMs() - episode.sinceMs) / 10),
    );
    episode.nextTestMs = clock.nowMs() + pauseMs;
    if (episode.phase === 'testing') episode.phase = 'tested';
    this.#wake();
  }

  *#signs(episode: Episode): Work<Sign[]> {
    if (this.#answeredMs >= episode.sinceMs) return [{ name: '', addresses: [], state: 'answers' }];
    const signs = [...episode.silent.values(), ...this.#hosts.signsAfter(this.#answeredMs)];
    const { applied, catalog } = this.#leader.state();
    if (episode.phase === 'testing') return signs;
    yield* forEachSliced([...applied.targets.values()], (row) => {
      for (const [id, check] of this.#checksOf(row)) {
        const { addresses, isOutside } = this.#hosts.placeOf(check.host);
        const stored = isOutside && check.showsAnswer ? catalog.check(row.name, id) : undefined;
        if (stored === undefined || this.#membersBefore.has(targetCheckId(row.name, id))) continue;
        const state = this.#stateOf(row, check, stored, episode);
        if (state !== null) signs.push({ name: row.name, addresses, state });
      }
    });
    return signs;
  }

  /** Returns what a check says whose agents have not reported silence, or null if it says nothing. */
  #stateOf(
    row: AppliedRow,
    check: NetworkCheck,
    stored: CheckRow,
    { sinceMs }: Episode,
  ): Sign['state'] | null {
    const nowMs = this.#leader.clock.nowMs();
    const { definition, answeredMs } = check;
    const { intervalMs, timeoutMs, spec } = definition;
    if (!intervalMs) return null;
    // Agents report no single runs of these checks. But they would have noticed silence by now.
    if (stored.hasAnswered || (hasWorked(stored) && spec.type === 'tls')) {
      const { failureMs, recoveryMs } = detectionTimeOf(definition);
      return nowMs >= sinceMs + Math.max(failureMs, recoveryMs) ? 'answers' : null;
    }
    if (!hasWorked(stored) || answeredMs === undefined) return null;
    if (nowMs > answeredMs + intervalMs + timeoutMs + reportMs) return 'silent';
    const isTestable = check.probe !== null && this.#hosts.canTest(check.probe) && this.#mayConnect(row);
    return isTestable || intervalMs > awaitedIntervalMsMax ? null : 'awaited';
  }

  /** Resolves the names and tests the hosts, from time to time and after each change of the definitions. */
  async #learn(): Promise<void> {
    const { clock, notify, state } = this.#leader;
    const [config, revision, before] = [notify?.config(), state().appliedRevision, this.#learnt];
    const isDue = clock.nowMs() >= before.againMs;
    if (before.isRunning || !(isDue || config !== before.config || revision !== before.revision)) return;
    this.#learnt = { config, revision, againMs: before.againMs, isRunning: true };
    const peers = (await notify?.peers?.()) ?? [];
    const candidates: Candidate[] = peers.map((peer) => ({ ...peer, name: `receiver ${peer.host}` }));
    const hosts = new Set(peers.map(({ host }) => host));
    const collect = forEachSliced([...state().applied.targets.values()], (row) => {
      const checks = this.#isOnlyRemote(row) ? [] : [...this.#checksOf(row).values()];
      for (const { host } of checks) hosts.add(host);
      const probes = checks.flatMap((check) => check.probe ?? []);
      // A connection is cheaper than a ping, which starts a program.
      const probe = probes.find(({ port }) => port !== 'ping') ?? probes[0];
      if (probe && this.#mayConnect(row)) candidates.push({ ...probe, name: row.name });
    });
    await runSliced(clock, collect);
    // A router without a connection may answer each lookup with its own address, so known addresses stay then.
    const renews = this.#open === null && clock.nowMs() >= this.#renewedMs + learnMs;
    if (renews) this.#renewedMs = clock.nowMs();
    await this.#hosts.resolve(hosts, renews, this.#signal);
    this.#hosts.choose(candidates);
    if (!this.#signal.aborted) await this.#hosts.test();
    if (isDue) this.#learnt.againMs = clock.nowMs() + (this.#hosts.hasWitness ? learnMs : relearnMs);
    this.#learnt.isRunning = false;
  }

  /** Whether the leader is among the hosts that may check this target. */
  #mayConnect(row: AppliedRow): boolean {
    const own = this.#leader.state().catalog.nodeById(this.#leader.id ?? '');
    const target = parsedOrNull('targets', row);
    return !!own && !!target && mayCheckTarget(target.select, own) && refusalOn(own, target.checks) === null;
  }

  /** A remote agent reports only while its own link works. */
  #isOnlyRemote({ name }: AppliedRow): boolean {
    const { catalog, targetAgents } = this.#leader.state();
    const agents = targetAgents.get(name) ?? [];
    return agents.length > 0 && agents.every((node) => catalog.node(node)?.remote !== undefined);
  }

  /** Somebody has written that this target stands for the way to others, so its failure is its own. */
  #isParent({ name }: AppliedRow): boolean {
    const children = this.#leader.state().catalog.lookups.dependents.of({ node: name });
    return children.some(([node]) => node !== name);
  }

  #checksOf(row: AppliedRow): Map<string, NetworkCheck> {
    return this.#checks.getOrInsertComputed(row, () => {
      const checks = (parsedOrNull('targets', row)?.checks ?? []).flatMap(({ definition }) => {
        const { spec, id } = definition;
        const reached = reachedHostOf(spec);
        const host = reached ?? (spec.type === 'dns' ? spec.name : undefined);
        if (host === undefined) return [];
        const showsAnswer = reached !== undefined && spec.type !== 'udp';
        return [[id, { definition, host, showsAnswer, probe: probeOf(spec, host) }] as const];
      });
      return new Map(checks);
    });
  }
}

function hasWorked({ status, isPrediction }: CheckRow): boolean {
  return status === 'passing' || status === 'warning' || isPrediction === true;
}

function probeOf(spec: CheckSpec, host: string): Probe | null {
  if (spec.type === 'icmp') return { host, port: 'ping' };
  const port = ['http', 'tcp', 'tls', 'grpc', 'h2ping'].includes(spec.type)
    ? endpointOf(spec)?.port
    : undefined;
  if (port === undefined) return null;
  return { host, port: port || (spec.type === 'http' && /^https:/i.test(spec.url) ? 443 : 80) };
}
