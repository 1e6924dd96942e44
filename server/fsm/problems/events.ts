/**
 * Writes the events `problem.opened`, `problem.changed` and `problem.resolved`. At the end of each Raft entry, this code compares the
 * problems that the entry may have affected with `countedProblems`, which is what subscribers have been told, and writes the difference.
 *
 * A problem starts to count when it is past its start period, and then counts until it ends. So a subscriber never hears of a recovery
 * only because a failing check was restarted. `GET /v1/problems` counts by the same table, and therefore agrees with the events.
 */
import { afterParentMs, stoppingMs } from '../../../proto/schema/constants.ts';
import type { EventDraft, HealthEvent, ProblemEvidence } from '../../../proto/schema/event.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { Silence } from '../../../proto/schema/rpc/silences.ts';
import { durationText } from '../../../proto/text/duration.ts';
import { isoTime } from '../../../proto/text/iso-time.ts';
import { problemSentence } from '../../../proto/text/problem-sentence.ts';
import { withoutMiddle } from '../../../proto/text/shorten.ts';
import type { CatalogChanges } from '../../catalog/catalog.ts';
import type { Change } from '../change.ts';
import { matchesSubject } from '../silences/match.ts';
import { activeSilenceIds, namedOf, subjectOf } from '../silences/planned-suppression.ts';
import type { State } from '../state.ts';
import { openWarnings } from '../tables/server-warnings.ts';
import { mayStateDurations } from '../unconfirmed-stop.ts';
import type { CountedProblem } from './counted-problems.ts';
import { deadlinesPerCommandMax } from './deadlines.ts';
import { hasFailedToStart } from './failed-starts.ts';
import { problemOf } from './list.ts';
import { byBeginning, countsFromClusterMs } from './problem-index.ts';
import { serverProblem } from './servers.ts';
import { isStarting } from './start-period.ts';
import { counted, feeds, isFailing, type ProblemRow, placeOf, rowWithKey } from './state.ts';
import { inputsChangedBy, Suppressions } from './suppressions.ts';

/** What the Raft entry has done besides changing problems and writing events. */
interface EntryEffects {
  /** The changes of the catalog, with one item for each time that the tables were informed. */
  readonly changes: readonly CatalogChanges[];
  /** The ids of the recurring silences that are active, according to the leader. Null if the entry is not a command and does not say. */
  readonly recurringSilences: readonly string[] | null;
  /** The silences before the entry. The commands that change a silence, and restores, replace the whole map. */
  readonly silencesBefore: State['silences'];
  /**
   * True for the command `problems.expire`. Only that command lets a problem count merely because time has passed. A new leader waits
   * some seconds before it sends the command, so that the agents can first report the checks that passed while there was no leader.
   */
  readonly isExpiry: boolean;
}

/** Writes the `problem.*` events of a Raft entry. Call this function after all tables have handled the entry. */
export function writeProblemEvents(change: Change<State>, effects: EntryEffects): void {
  const { state } = change;
  const { countedProblems } = state;
  const steps = state.problemSteps.splice(0).filter(({ rows }) => rows.size > 0);
  const hasServerChanged = change.events.some(({ Kind }) => Kind.startsWith('server.warning'));
  if (countedProblems.size === 0 && steps.length === 0 && !effects.isExpiry && !hasServerChanged) {
    feeds.get(state)?.addInputs(inputsChangedBy(change, effects.changes));
    return;
  }

  const { recurringSilences, silencesBefore } = effects;
  const idsBefore = state.activeSilences;
  const active = recurringSilences && activeSilenceIds(state, change.wallMs, recurringSilences);
  const haveSilencesChanged =
    state.silences !== silencesBefore || (active !== null && !isActiveList(state, active));
  if (active !== null && haveSilencesChanged) state.activeSilences = active;

  const hasChanges = change.events.length > 0 || effects.changes.some(({ nodes }) => nodes.length > 0);
  if (!hasChanges && steps.length === 0 && !haveSilencesChanged && !effects.isExpiry) return;

  const inputs = inputsChangedBy(change, effects.changes);
  feeds.get(state)?.addInputs(inputs);
  const writer = new EventWriter(change);
  const updateRow = (row: ProblemRow, observedAt: string) => {
    if (!countedProblems.has(row.id) && !startsToCount(state, row)) return;
    writer.update(problemOf(row, 0), placeOf(row.subject), observedAt);
    // A service that this problem keeps down may be suppressed through it.
    if (row.subject.node !== '') inputs.nodes.add(row.subject.node);
  };
  for (const { rows, observedAt } of steps) for (const row of rows.values()) updateRow(row, observedAt);
  if (effects.isExpiry)
    for (const row of dueRows(state, state.problemIndex.open, state.clusterMs)) updateRow(row, '');
  if (hasServerChanged) for (const problem of serverProblems(state)) writer.update(problem, null, '');

  let affected = change.restored === null ? countedProblems.affectedBy(inputs) : countedProblems.values();
  if (haveSilencesChanged) {
    const before = new Set(idsBefore.flatMap((id) => silencesBefore.get(id) ?? []));
    const after = new Set(state.activeSilences.flatMap((id) => state.silences.get(id) ?? []));
    const changed = [...before, ...after].filter((silence) => before.has(silence) !== after.has(silence));
    const byInputs = new Set(affected);
    affected = countedProblems
      .values()
      .filter((known) => byInputs.has(known) || mayMatch(state, known, changed));
  }
  const ended = hasServerChanged ? countedProblems.values().filter(({ place }) => place === null) : [];
  const released = effects.isExpiry
    ? countedProblems.releasedAt(state.clusterMs).slice(0, deadlinesPerCommandMax)
    : [];
  for (const known of new Set([...ended, ...affected, ...released])) writer.review(known);
}

/**
 * Whether the passing of time has made a `problem.*` event due: a problem has outlasted its start period or the recovery of its
 * parent, or a silence has begun or ended. The leader then proposes `problems.expire`.
 * `recurringSilences` are the ids of the recurring silences that are active now.
 */
export function isProblemEventDue(
  state: Readonly<State>,
  now: { readonly clusterMs: number; readonly wallMs: number },
  recurringSilences: readonly string[],
): boolean {
  const { uncounted } = state.problemIndex;
  const pastStart = uncounted.dueAt(now.clusterMs);
  // A problem counts until it ends, so the next call need not look at it again.
  for (const row of pastStart) if (state.countedProblems.has(row.id)) uncounted.delete(row);
  if (dueRows(state, pastStart, now.clusterMs).length > 0) return true;
  if (state.countedProblems.size === 0) return false;
  if (state.countedProblems.releasedAt(now.clusterMs).length > 0) return true;
  return !isActiveList(state, activeSilenceIds(state, now.wallMs, recurringSilences));
}

/** Whether one of the silences can apply to the problem. A whole service can also be silenced through its instances. */
function mayMatch(state: Readonly<State>, { place }: CountedProblem, silences: readonly Silence[]): boolean {
  const row = place === null ? undefined : state.problems.get(place[0])?.get(place[1]);
  if (row === undefined || row.subject.node === '') return true;
  const subject = subjectOf(state, namedOf(row.subject));
  return silences.some(({ match }) => matchesSubject(match, subject));
}

function isActiveList({ activeSilences }: Readonly<State>, ids: readonly string[]): boolean {
  return ids.length === activeSilences.length && ids.every((id, at) => id === activeSilences[at]);
}

/** Returns those of these open problems that do not count yet, but have lasted long enough: the oldest `deadlinesPerCommandMax`. */
function dueRows(state: Readonly<State>, open: Iterable<ProblemRow>, clusterMs: number): ProblemRow[] {
  const candidates = [...open].filter(
    (row) => isFailing(row) && countsFromClusterMs(row) <= clusterMs && !state.countedProblems.has(row.id),
  );
  const due: ProblemRow[] = [];
  for (const stored of candidates.sort(byBeginning)) {
    const row = counted(stored, clusterMs);
    if (startsToCount(state, row) && due.push(row) === deadlinesPerCommandMax) break;
  }
  return due;
}

/** Whether a problem that does not count yet is more than a normal deployment or reboot would cause. */
function startsToCount(state: Readonly<State>, row: ProblemRow): boolean {
  if (isStarting(row)) return false;
  if (mayFailInDeployment(row.subject) && row.failingMs - row.earlierMs < stoppingMs) return false;
  if (row.subject.node !== '') return true;
  // The times of a whole service are those at which the servers learned of its changes. After an election, a service that is
  // no longer failing may therefore seem to have failed for much longer than it did. Its checks have the real times.
  if (!isFailing(row)) return false;
  // Instances that start one after the other can outlast the start period of their service.
  const isFirstStart = (key: string) => {
    const cause = rowWithKey(state, key);
    if (cause === undefined || !isFailing(cause) || hasFailedToStart(state, cause.subject)) return false;
    return !state.countedProblems.has(cause.id) && isStarting(counted(cause, row.countedClusterMs));
  };
  return row.causes.length === 0 || !row.causes.every(isFirstStart);
}

/**
 * Whether a normal deployment can make this check or service fail for a moment outside a start period. Nomad stops an instance just before
 * it deregisters the instance, and marks its instances with the metadata key `external-source`, as is the convention in Consul. A whole
 * service can lack instances for a moment, because the agents of an old and a new instance report independently of each other.
 */
function mayFailInDeployment({ node, service, meta }: ProblemRow['subject']): boolean {
  return node === '' || (service !== '' && meta['external-source'] !== undefined);
}

function serverProblems(state: Readonly<State>): Problem[] {
  return openWarnings(state).map((warning) => serverProblem(state, warning, state.events.wallMs));
}

/** Writes the events of one Raft entry, and keeps `countedProblems` equal to what these events say. */
class EventWriter {
  readonly #change: Change<State>;
  readonly #suppressions: Suppressions;

  constructor(change: Change<State>) {
    this.#change = change;
    this.#suppressions = new Suppressions(change.state);
  }

  /** Writes the events that bring subscribers up to date with a problem that counts. `observedAt` becomes their `ObservedAt`. */
  update(problem: Problem, place: CountedProblem['place'], observedAt: string): void {
    const { countedProblems } = this.#change.state;
    let known = countedProblems.get(problem.id);
    // The id of a check can be used again for another service, whose output the readers of the first service may not see.
    if (known !== undefined && known.event.ServiceName !== problem.serviceName) {
      this.#resolve(known, 'The check now belongs to another service.', observedAt);
      known = undefined;
    }
    if (problem.ended === null || known === undefined) known = this.#put(problem, place, known, observedAt);
    if (problem.ended !== null && known !== undefined)
      this.#resolve(
        known,
        outputOf(problem, mayStateDurations(this.#change.state, this.#change.wallMs)),
        observedAt,
      );
  }

  /** Looks at a problem again because something that can suppress it has changed, or because a warning of the servers has ended. */
  review(known: CountedProblem): void {
    const { state } = this.#change;
    const { id, place } = known;
    if (place !== null) {
      const row = state.problems.get(place[0])?.get(place[1]);
      if (row?.id === id) this.update(problemOf(row, 0), place, '');
      else this.#resolve(known, 'A restored snapshot has replaced this problem.', '');
      return;
    }
    const problem = serverProblems(state).find((each) => each.id === id);
    if (problem !== undefined) this.update(problem, null, '');
    else this.#resolve(known, `No longer applies: ${known.event.Output}`, '');
  }

  #put(
    problem: Problem,
    place: CountedProblem['place'],
    known: CountedProblem | undefined,
    observedAt: string,
  ): CountedProblem | undefined {
    const { text, inputs } = this.#suppressions.of(problem);
    // The maintenance mode of an instance is removed together with the instance. Its problem must stay suppressed until it ends.
    const { ended, paused, kind } = problem;
    const isGone = ended !== null || paused === 'deregistered' || (kind === 'service' && paused !== '');
    if (known === undefined && isGone && problem.isMarked && text === '') return undefined;
    const releaseClusterMs = text === '' && !isGone ? this.#releaseClusterMsOf(known) : null;
    const Suppressed = text || (isGone || releaseClusterMs !== null ? (known?.event.Suppressed ?? '') : '');
    let event = known?.event;
    if (event === undefined || event.To !== problem.severity || event.Suppressed !== Suppressed) {
      const now = { To: problem.severity, Output: outputOf({ ...problem, ended: null }), Suppressed };
      if (event === undefined) {
        const ObservedAt = ended === null ? observedAt : isoTime(problem.sinceWallMs);
        event = this.#emit({ ...namesOf(problem), ...now, Kind: 'problem.opened', ObservedAt });
      } else {
        this.#emit({ ...followUp(event), ...now, Kind: 'problem.changed', ObservedAt: observedAt });
        event = { ...event, ...now };
      }
    }
    const row = { id: problem.id, place, event, inputs, releaseClusterMs };
    this.#change.state.countedProblems.set(row);
    return row;
  }

  /**
   * Returns until when a problem that nothing suppresses any more keeps the `Suppressed` text of its parent, or null. Hosts behind a router
   * always recover later than the router. Without this wait, a script would page somebody for each of them as the outage ends.
   */
  #releaseClusterMsOf(known: CountedProblem | undefined): number | null {
    if (!known?.event.Suppressed?.startsWith('parent:')) return null;
    const { clusterMs } = this.#change.state;
    const releaseClusterMs = known.releaseClusterMs ?? clusterMs + afterParentMs;
    return clusterMs < releaseClusterMs ? releaseClusterMs : null;
  }

  #resolve({ id, event }: CountedProblem, Output: string, ObservedAt: string): void {
    this.#emit({ ...followUp(event), Kind: 'problem.resolved', To: 'passing', Output, ObservedAt });
    this.#change.state.countedProblems.delete(id);
  }

  #emit(fields: Partial<EventDraft> & Pick<EventDraft, 'Kind'>): HealthEvent {
    const change = this.#change;
    change.emit({ ...fields, Life: change.catalog.node(fields.Node ?? '')?.life ?? 0 });
    change.markChanged('problems');
    return change.events.at(-1)!;
  }
}

/** Maximum number of characters that an event takes from the output of a check. */
const detailLengthMax = 400;

/** Returns the title of a notification and the first line of the output, such as `blog: home is critical. HTTP 503`. */
function outputOf(problem: Problem, hasDuration = true): string {
  const { ended, sinceWallMs, reopenedWallMs = sinceWallMs } = problem;
  const { status, output } = ended ?? problem;
  // The other lines are long, and for a whole service they name nodes that the reader may not be allowed to see.
  const [detail = ''] = output.trim().split('\n', 1);
  // Some warnings of the servers are about the whole cluster and have no node.
  const names = problem.kind === 'server' && problem.node === '' ? { ...problem, node: 'servers' } : problem;
  const sentence = problemSentence({ ...names, checkName: problem.checkName || problem.check }, status);
  const downMs = ended === null || !hasDuration ? 0 : ended.atWallMs - reopenedWallMs;
  const after = downMs > 0 ? ` after ${durationText(downMs)}` : '';
  return `${sentence}${after}. ${withoutMiddle(detail, detailLengthMax)}`.trimEnd();
}

/** The fields that say what a problem is about. */
function namesOf({ id, kind, node, service, serviceName, check, sinceWallMs, tags, labels }: Problem) {
  // A whole service has the tags and labels of one of its instances, which a token for the service alone may not read.
  const Evidence: ProblemEvidence = {
    ID: id,
    Kind: kind,
    Since: isoTime(sinceWallMs),
    Tags: kind === 'service' ? [] : [...tags],
    Labels: kind === 'service' ? {} : labels,
  };
  return { Node: node, Service: service, ServiceName: serviceName, Check: check, Evidence };
}

/**
 * The fields of a later event of a problem. The names are those of its first event, even if a restarted check has a new id by now,
 * so that a subscriber whose filter matched the beginning also gets the end.
 */
function followUp({ Offset, Node, Service, ServiceName, Check, Evidence, To, Suppressed = '' }: HealthEvent) {
  return { Node, Service, ServiceName, Check, Evidence, From: To, Ref: Offset, Suppressed };
}
