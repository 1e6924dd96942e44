/**
 * The names of all services with their tags. After a change, only the instances of that service are read
 * again.
 */
import type { ServiceName } from '../../../proto/rpc/rpc.ts';

export interface ServiceTags {
  readonly tags: readonly string[];
  /** The further tags that only instances on remote hosts have. */
  readonly remoteTags: readonly string[];
}

export class ServiceNames {
  readonly #tagsOf: (name: string) => ServiceTags;
  /** Each service with its tags, by name. Null means that the tags must be read from the catalog again. */
  readonly #rows = new Map<string, ServiceTags | null>();
  /** The registered spellings of each service name, by the name in lower case. */
  readonly #spellings = new Map<string, readonly string[]>();
  #sorted: readonly string[] | null = null;

  constructor(tagsOf: (name: string) => ServiceTags) {
    this.#tagsOf = tagsOf;
  }

  /** Returns the services with their tags, sorted by name: all of them, or those among `names`. */
  list(names?: readonly string[], allowsRemoteTag = (_tag: string) => false): ServiceName[] {
    const sorted =
      names === undefined ? this.#all() : [...new Set(names)].filter((name) => this.#rows.has(name)).sort();
    return sorted.map((name) => {
      const { tags, remoteTags } = this.#rows.get(name) ?? this.#read(name);
      return { name, tags: remoteTags.length === 0 ? tags : tags.concat(remoteTags.filter(allowsRemoteTag)) };
    });
  }

  /**
   * Returns `name` if a service has exactly that name. Otherwise returns the first registered name that
   * differs only in case, or `name` if there is none.
   */
  find(name: string): string {
    return this.#rows.has(name) ? name : (this.#spellings.get(name.toLowerCase())?.[0] ?? name);
  }

  /**
   * Records that an instance of the service was added or removed, or that its tags changed. `exists` tells
   * whether the service still has instances.
   */
  update(name: string, exists: boolean): void {
    const existed = this.#rows.has(name);
    if (exists) this.#rows.set(name, null);
    else this.#rows.delete(name);
    if (exists === existed) return;
    this.#sorted = null;
    const lower = name.toLowerCase();
    const known = this.#spellings.get(lower) ?? [];
    const spellings = exists ? [...known, name].sort() : known.filter((other) => other !== name);
    if (spellings.length === 0) this.#spellings.delete(lower);
    else this.#spellings.set(lower, spellings);
  }

  #all(): readonly string[] {
    this.#sorted ??= [...this.#rows.keys()].sort();
    return this.#sorted;
  }

  #read(name: string): ServiceTags {
    const row = this.#tagsOf(name);
    this.#rows.set(name, row);
    return row;
  }
}
