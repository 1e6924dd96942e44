/**
 * Applies the filters of many subscribers to the same events. Subscribers with equal filters form a group, for
 * which the events are selected and copied once. An event is tested only for the groups that may select it.
 */
import { type EventView, eventView } from '../../../../proto/filter/event-view.ts';
import { FilterIndex, keysOf } from '../../../../proto/filter/filter-index.ts';
import { compileSubscription } from '../../../../proto/filter/problem-ends.ts';
import { type EventPage, pageOf, type StoredEvent } from '../../../../proto/rpc/event-page.ts';
import type { EventFilter } from '../../../../proto/rpc/rpc.ts';

interface Group<Subscriber> {
  readonly key: string;
  readonly view: EventView;
  readonly subscribers: Set<Subscriber>;
}

export class FilterGroups<Subscriber extends { readonly filter: EventFilter }> {
  readonly #byFilter = new Map<string, Group<Subscriber>>();
  readonly #bySubscriber = new Map<Subscriber, Group<Subscriber>>();
  readonly #index = new FilterIndex<Group<Subscriber>>();

  /** The number of subscribers. */
  get size(): number {
    return this.#bySubscriber.size;
  }

  all(): Iterable<Subscriber> {
    return this.#bySubscriber.keys();
  }

  add(subscriber: Subscriber): void {
    const key = JSON.stringify(subscriber.filter);
    const group = this.#byFilter.get(key) ?? this.#addGroup(key, subscriber.filter);
    group.subscribers.add(subscriber);
    this.#bySubscriber.set(subscriber, group);
  }

  /** Returns whether the subscriber was in a group. */
  delete(subscriber: Subscriber): boolean {
    const group = this.#bySubscriber.get(subscriber);
    if (group?.subscribers.delete(subscriber) && group.subscribers.size === 0) {
      this.#byFilter.delete(group.key);
      this.#index.delete(group);
    }
    return this.#bySubscriber.delete(subscriber);
  }

  /** Yields a page for each group that selects some of the events. */
  *select(events: readonly StoredEvent[]): Generator<{ page: EventPage; subscribers: Iterable<Subscriber> }> {
    const selections = new Map<Group<Subscriber>, StoredEvent[]>();
    for (const stored of events) {
      for (const group of this.#index.candidates(stored.event)) {
        const shown = stored.shownAs(group.view(stored.event));
        if (shown === null) continue;
        if (!selections.has(group)) selections.set(group, []);
        selections.get(group)!.push(shown);
      }
    }
    for (const [{ subscribers }, selected] of selections) yield { page: pageOf(selected), subscribers };
  }

  #addGroup(key: string, filter: EventFilter): Group<Subscriber> {
    const view = eventView(
      filter,
      compileSubscription(filter, () => undefined),
    );
    const group = { key, view, subscribers: new Set<Subscriber>() };
    this.#byFilter.set(key, group);
    this.#index.add(group, keysOf(filter));
    return group;
  }
}
