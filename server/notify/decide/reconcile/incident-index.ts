import {
  type Incident,
  type IncidentHead,
  nameOf,
  type ToldAlert,
} from '../../../state/fsm/notify/incidents.ts';
import { type AlertSummary, SummaryTree } from './alert-summary.ts';
import { MultiMap } from './multi-map.ts';

/** Holds the newest version of an incident, and the summary of its alerts. */
export class IndexedIncident {
  #incident: Incident;
  /** The alerts, if some of them have changed since `#incident` was built. */
  #changed: ToldAlert[] | null = null;
  summaries: SummaryTree;
  /** An entry for each alert. An incident that has ended has none. */
  entries: readonly IndexedAlert[] = [];
  /**
   * Rises with the time at which problems were last added to an incident. Incidents are handled in this
   * order.
   */
  order = 0;

  constructor(incident: Incident) {
    this.#incident = incident;
    this.summaries = new SummaryTree(0);
  }

  get incident(): Incident {
    if (this.#changed !== null) this.incident = { ...this.#incident, alerts: this.#changed };
    return this.#incident;
  }

  set incident(incident: Incident) {
    this.#incident = incident;
    this.#changed = null;
  }

  /** The incident without its alerts. Unlike `incident`, this never leads to a copy of the list of alerts. */
  get head(): IncidentHead {
    return this.#incident;
  }

  get summary(): AlertSummary {
    return this.summaries.total;
  }

  setAlert(position: number, told: ToldAlert): void {
    this.#changed ??= [...this.#incident.alerts];
    this.#changed[position] = told;
  }
}

/** A told alert, with its open incident and its position there. */
export class IndexedAlert {
  readonly indexed: IndexedIncident;
  told: ToldAlert;
  position: number;

  constructor(indexed: IndexedIncident, told: ToldAlert, position: number) {
    this.indexed = indexed;
    this.told = told;
    this.position = position;
  }

  get incident(): IncidentHead {
    return this.indexed.head;
  }
}

export class IncidentIndex {
  readonly #byName = new Map<string, IndexedIncident>();
  readonly #byLane = new MultiMap<IndexedIncident>();
  readonly #byKey = new MultiMap<IndexedAlert>();
  #order = 0;

  values(): Iterable<IndexedIncident> {
    return this.#byName.values();
  }

  get(incident: Pick<Incident, 'receiver' | 'id'>): IndexedIncident | undefined {
    return this.#byName.get(nameOf(incident));
  }

  inLane(receiver: string, lane: string): IndexedIncident[] {
    return [...this.#byLane.get(`${receiver}/${lane}`)];
  }

  /**
   * Returns the alerts about a node, check or service in the open incidents of all receivers. There can be
   * two for one receiver, if a problem was first notified on its own and later as part of an outage. The
   * alert that was told first comes first.
   */
  alertsOf(key: string): IndexedAlert[] {
    const all = [...this.#byKey.get(key)];
    if (all.length < 2) return all;
    return all.sort(
      (a, b) =>
        a.told.notifiedClusterMs - b.told.notifiedClusterMs ||
        (nameOf(a.incident) < nameOf(b.incident) ? -1 : 1),
    );
  }

  /**
   * Replaces the alert of `entry`. The caller must have passed the alert to
   * `IndexedIncident.setAlert`.
   */
  setAlert(entry: IndexedAlert, told: ToldAlert): void {
    if (told.key !== entry.told.key) {
      this.#byKey.delete(entry.told.key, entry);
      this.#byKey.add(told.key, entry);
    }
    entry.told = told;
  }

  /**
   * Stores a new incident, or a new version of an incident. Calls `onChange` with the key of each alert that
   * was added, changed or removed. The other alerts keep their summaries.
   */
  put(incident: Incident, movesToEnd: boolean, onChange: (key: string) => void): IndexedIncident {
    const indexed = this.get(incident) ?? new IndexedIncident(incident);
    if (movesToEnd) {
      this.#unlist(indexed);
      indexed.order = ++this.#order;
      this.#byName.set(nameOf(incident), indexed);
      this.#byLane.add(`${incident.receiver}/${incident.lane}`, indexed);
    }
    indexed.incident = incident;
    this.#replaceAlerts(indexed, incident.hasEnded ? [] : incident.alerts, onChange);
    return indexed;
  }

  /** Removes an incident, and calls `onChange` with the key of each alert. */
  delete(indexed: IndexedIncident, onChange: (key: string) => void): void {
    this.#unlist(indexed);
    this.#replaceAlerts(indexed, [], onChange);
  }

  #unlist(indexed: IndexedIncident): void {
    const { head } = indexed;
    this.#byName.delete(nameOf(head));
    this.#byLane.delete(`${head.receiver}/${head.lane}`, indexed);
  }

  #replaceAlerts(
    indexed: IndexedIncident,
    alerts: readonly ToldAlert[],
    onChange: (key: string) => void,
  ): void {
    const old = new Map(indexed.entries.map((each) => [each.told, each]));
    const summaries = new SummaryTree(alerts.length);
    indexed.entries = alerts.map((told, position) => {
      const kept = old.get(told);
      if (kept === undefined) {
        const added = new IndexedAlert(indexed, told, position);
        this.#byKey.add(told.key, added);
        onChange(told.key);
        return added;
      }
      old.delete(told);
      summaries.set(position, indexed.summaries.get(kept.position));
      kept.position = position;
      return kept;
    });
    indexed.summaries = summaries;
    for (const [{ key }, removed] of old) {
      this.#byKey.delete(key, removed);
      onChange(key);
    }
  }
}
