/** The incidents of all receivers, with indexes that find them by lane and by the keys of their members. */
import type { Incident, Member } from '../../../state/fsm/tables/notify.ts';
import { type MemberSummary, SummaryTree } from './member-summary.ts';
import { MultiMap } from './multi-map.ts';

/** Holds the newest version of an incident, and the summary of its members. */
export class IndexedIncident {
  #incident: Incident;
  /** The members, if some of them have changed since `#incident` was built. */
  #changed: Member[] | null = null;
  summaries: SummaryTree;
  /** The places of the members. An incident that has ended has none. */
  memberships: readonly Membership[] = [];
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
    if (this.#changed !== null) this.incident = { ...this.#incident, members: this.#changed };
    return this.#incident;
  }

  set incident(incident: Incident) {
    this.#incident = incident;
    this.#changed = null;
  }

  /**
   * The incident without its members. Unlike `incident`, this never leads to a copy of the list of members.
   */
  get head(): Omit<Incident, 'members'> {
    return this.#incident;
  }

  get summary(): MemberSummary {
    return this.summaries.total;
  }

  setMember(position: number, member: Member): void {
    this.#changed ??= [...this.#incident.members];
    this.#changed[position] = member;
  }
}

/** The place of a node, check or service in an open incident. */
export class Membership {
  readonly holder: IndexedIncident;
  member: Member;
  position: number;

  constructor(holder: IndexedIncident, member: Member, position: number) {
    this.holder = holder;
    this.member = member;
    this.position = position;
  }

  get incident(): Omit<Incident, 'members'> {
    return this.holder.head;
  }
}

/** Returns `RECEIVER/ID`, the key of an incident in `Notified`. */
export function nameOf({ receiver, id }: Pick<Incident, 'receiver' | 'id'>): string {
  return `${receiver}/${id}`;
}

export class IncidentIndex {
  readonly #byName = new Map<string, IndexedIncident>();
  readonly #byLane = new MultiMap<IndexedIncident>();
  readonly #byKey = new MultiMap<Membership>();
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
   * Returns the places of a node, check or service in the open incidents of all receivers. There can be two
   * for one receiver, if a problem was first notified on its own and later as part of an outage. The place
   * that was notified first comes first.
   */
  memberships(key: string): Membership[] {
    const all = [...this.#byKey.get(key)];
    if (all.length < 2) return all;
    return all.sort(
      (a, b) =>
        a.member.notifiedClusterMs - b.member.notifiedClusterMs ||
        (nameOf(a.incident) < nameOf(b.incident) ? -1 : 1),
    );
  }

  /**
   * Replaces the member of `membership`. The caller must have passed the member to
   * `IndexedIncident.setMember`.
   */
  setMember(membership: Membership, member: Member): void {
    if (member.key !== membership.member.key) {
      this.#byKey.delete(membership.member.key, membership);
      this.#byKey.add(member.key, membership);
    }
    membership.member = member;
  }

  /**
   * Stores a new incident, or a new version of an incident. Calls `onChange` with the key of each member that
   * was added, changed or removed. The other members keep their summaries.
   */
  put(incident: Incident, movesToEnd: boolean, onChange: (key: string) => void): IndexedIncident {
    const holder = this.get(incident) ?? new IndexedIncident(incident);
    if (movesToEnd) {
      this.#unlist(holder);
      holder.order = ++this.#order;
      this.#byName.set(nameOf(incident), holder);
      this.#byLane.add(`${incident.receiver}/${incident.lane}`, holder);
    }
    holder.incident = incident;
    this.#replaceMembers(holder, incident.hasEnded ? [] : incident.members, onChange);
    return holder;
  }

  /** Removes an incident, and calls `onChange` with the key of each member. */
  delete(holder: IndexedIncident, onChange: (key: string) => void): void {
    this.#unlist(holder);
    this.#replaceMembers(holder, [], onChange);
  }

  #unlist(holder: IndexedIncident): void {
    const { head } = holder;
    this.#byName.delete(nameOf(head));
    this.#byLane.delete(`${head.receiver}/${head.lane}`, holder);
  }

  #replaceMembers(
    holder: IndexedIncident,
    members: readonly Member[],
    onChange: (key: string) => void,
  ): void {
    const old = new Map(holder.memberships.map((each) => [each.member, each]));
    const summaries = new SummaryTree(members.length);
    holder.memberships = members.map((member, position) => {
      const kept = old.get(member);
      if (kept === undefined) {
        const added = new Membership(holder, member, position);
        this.#byKey.add(member.key, added);
        onChange(member.key);
        return added;
      }
      old.delete(member);
      summaries.set(position, holder.summaries.get(kept.position));
      kept.position = position;
      return kept;
    });
    holder.summaries = summaries;
    for (const [{ key }, removed] of old) {
      this.#byKey.delete(key, removed);
      onChange(key);
    }
  }
}
