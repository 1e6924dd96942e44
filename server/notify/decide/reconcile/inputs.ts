/**
 * Finds the problems that a change can affect. While a pass evaluates a key (the problems of one node, check
 * or service), it notes the inputs that it reads. A later pass evaluates that key again only if one of these
 * inputs has changed.
 */
import { isSite } from '../../../../proto/schema/catalog.ts';
import type { RouteConfig } from '../../../../proto/schema/notify/config.ts';
import type { Silence } from '../../../../proto/schema/rpc/silences.ts';
import { type AcknowledgementRow, releaseKey } from '../../../state/fsm/problems/acknowledgements.ts';
import type { Inputs } from '../../../state/fsm/problems/change-feed.ts';
import { silencesFor, statusOf } from '../../../state/fsm/silences/match.ts';
import { namedOf, nodesOf, silenceSubjectOf } from '../../../state/fsm/silences/planned-suppression.ts';
import { type State, tableIndex } from '../../../state/fsm/state.ts';
import { earliest, never } from '../../now.ts';
import { isActive } from '../routing/route-hours.ts';
import type { IncidentIndex } from './incident-index.ts';
import { type KnownProblems, storedSubjectOf } from './known-problems.ts';
import { MultiMap } from './multi-map.ts';

/**
 * Returns the name of an input. Besides the kinds of `Inputs`, there are `key` for the problems and alerts
 * with another key, `failedStarts` for those of a service, `hours` for the route with that number,
 * `dependents` for all entries of `depends_on`, named by whether the reader had `some` or `none`, and `definitions` for all applied definitions.
 * The readers of `heldBy` are the keys for which the alert of another key stands.
 */
export function inputOf(
  kind: keyof Inputs | 'key' | 'failedStarts' | 'hours' | 'dependents' | 'definitions' | 'heldBy',
  name: string | number,
): string {
  return `${kind} ${name}`;
}

/** Remembers which keys have read which inputs. */
export class Readers {
  readonly #keys = new MultiMap<string>();
  readonly #inputs = new Map<string, readonly string[]>();

  of(input: string): Iterable<string> {
    return this.#keys.get(input);
  }

  set(key: string, inputs: ReadonlySet<string>): void {
    const old = this.#inputs.get(key) ?? [];
    if (old.length === inputs.size && old.every((input) => inputs.has(input))) return;
    for (const input of old) this.#keys.delete(input, key);
    for (const input of inputs) this.#keys.add(input, key);
    if (inputs.size === 0) this.#inputs.delete(key);
    else this.#inputs.set(key, [...inputs]);
  }
}

/** Detects which routes have entered or left their `hours`. */
export class HoursTracker {
  readonly #routes: readonly RouteConfig[];
  readonly #active: boolean[] = [];

  constructor(routes: readonly RouteConfig[]) {
    this.#routes = routes;
  }

  /** Returns the inputs that have changed since the last call. */
  changedInputs(wallMs: number): string[] {
    const inputs: string[] = [];
    this.#routes.forEach(({ hours }, number) => {
      const active = isActive(hours, wallMs);
      if (active !== this.#active[number]) inputs.push(inputOf('hours', number));
      this.#active[number] = active;
    });
    return inputs;
  }
}

/** Detects which silences have begun or ended. */
export class SilenceTracker {
  #known: State['silences'] | null = null;
  #active = new Set<Silence>();
  #fromWallMs = 0;
  /** The next time at which a silence begins or ends, in Unix milliseconds. */
  untilWallMs = never;

  /**
   * Returns the keys of the problems that a silence can affect which has begun or ended since the last call.
   */
  changedKeys(state: Readonly<State>, problems: KnownProblems, readers: Readers, wallMs: number): string[] {
    const { silences } = state;
    if (silences === this.#known && wallMs >= this.#fromWallMs && wallMs < this.untilWallMs) return [];
    const all = [...silences.values()];
    const statuses = all.map((silence) => statusOf(silence, wallMs));
    const active = new Set(all.filter((_, n) => statuses[n]!.activeUntilWallMs !== null));
    const changed = [...active, ...this.#active].filter(
      (each) => active.has(each) !== this.#active.has(each),
    );
    const isFirstCall = this.#known === null;
    this.#known = silences;
    this.#active = active;
    this.#fromWallMs = wallMs;
    this.untilWallMs = earliest(statuses, (each) => each.activeUntilWallMs ?? each.nextWallMs ?? never);
    if (isFirstCall || changed.length === 0) return [];
    // The earlier and the later version of an edited silence have the same id.
    const numbered = new Map(changed.map((each, at) => [`${at}`, each]));
    const keys: string[] = [];
    const byNodes = new Map(changed.map((each) => [`${each.host} ${each.match.node}`, each]));
    const nodes = new Set([...byNodes.values()].flatMap((silence) => nodesOf(state, silence)));
    const services = new Set(
      [...nodes].flatMap((node) => state.catalog.servicesOf(node).map(({ name }) => name)),
    );
    // The silence of a parent, or of one of its instances, can change the root.
    for (const [kind, names] of [
      ['nodes', nodes],
      ['services', services],
    ] as const)
      for (const name of names) for (const key of readers.of(inputOf(kind, name))) keys.push(key);
    for (const stored of problems.values()) {
      const { node } = storedSubjectOf(stored);
      const row = state.catalog.node(node);
      if (row !== undefined && !isSite(row) && !nodes.has(node)) continue;
      const subject = silenceSubjectOf(state, namedOf(storedSubjectOf(stored)));
      // A silence can also affect a whole service through any of its instances, and a site through its hosts.
      if (subject.node === '' || isSite(row) || silencesFor(numbered, subject).length > 0)
        keys.push(stored.key);
    }
    return keys;
  }
}

/** Detects which acknowledgements were added, released or forgotten. */
export class AcknowledgementTracker {
  #index = -1;
  #known = new Set<AcknowledgementRow>();

  /** Returns the keys of the problems whose acknowledgement may have changed since the last call. */
  changedKeys(state: Readonly<State>, problems: KnownProblems, incidents: IncidentIndex): string[] {
    const index = tableIndex(state, 'acknowledgements');
    if (index === this.#index) return [];
    const all = new Set(state.acknowledgements.values());
    const changed = [...all, ...this.#known].filter((each) => all.has(each) !== this.#known.has(each));
    this.#index = index;
    this.#known = all;
    if (changed.length === 0) return [];
    const ids = new Set(changed.map(({ incident }) => incident));
    const nodes = new Set(changed.flatMap(({ incident, node }) => (incident === '' ? node : [])));
    const keys: string[] = [];
    for (const stored of problems.values())
      if (ids.has(stored.id) || ids.has(releaseKey(stored.key)) || nodes.has(storedSubjectOf(stored).node))
        keys.push(stored.key);
    for (const { head, entries } of incidents.values())
      if (ids.has(head.id)) for (const { told } of entries) keys.push(told.key);
    return keys;
  }
}
