/**
 * The changes of members and of the keyring, and the results of calls, that wait for the main thread. These
 * messages cannot be dropped, because the main thread keeps a copy of the member list. A long backlog keeps
 * only the newest state of each member instead.
 */
import type { MembershipChange } from '../core/membership.ts';
import type { FromThread } from './thread-messages.ts';

/** Number of waiting messages beyond which the changes of one member are merged. */
const unmergedMax = 4_096;

export class MemberBacklog {
  readonly #queue: FromThread[] = [];
  /** The messages that follow `#queue`, by subject. */
  readonly #merged = new Map<string | symbol, FromThread>();
  /** The members that the main thread lists when it has handled all of `#queue`. */
  readonly #listed = new Set<string>();

  /** Adds a message. Always returns true. */
  push(message: FromThread): boolean {
    if (this.#merged.size === 0 && this.#queue.length < unmergedMax) this.#enqueue(message);
    else if ('change' in message) this.#merge(message.change);
    else if ('member' in message) this.#merged.set(`member ${message.member.name}`, message);
    else this.#merged.set('ring' in message ? 'ring' : Symbol(), message);
    return true;
  }

  shift(): FromThread | undefined {
    if (this.#queue.length === 0 && this.#merged.size > 0) {
      for (const message of this.#merged.values()) this.#enqueue(message);
      this.#merged.clear();
    }
    return this.#queue.shift();
  }

  #enqueue(message: FromThread): void {
    this.#queue.push(message);
    if (!('change' in message)) return;
    const { kind, member } = message.change;
    if (kind === 'reaped') this.#listed.delete(member.name);
    else this.#listed.add(member.name);
  }

  #merge(change: MembershipChange): void {
    const { name } = change.member;
    const key = `change ${name}`;
    const earlier = this.#merged.get(key);
    // New tags must not hide that the member has joined or recovered.
    const { kind } =
      change.kind === 'updated' && earlier !== undefined && 'change' in earlier ? earlier.change : change;
    this.#merged.delete(`member ${name}`);
    if (kind === 'reaped' && !this.#listed.has(name)) this.#merged.delete(key);
    else this.#merged.set(key, { change: { ...change, kind } });
  }
}
