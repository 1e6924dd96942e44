/** The names of all services with their tags. After a change, only the instances of that service are read again. */
import type { ServiceName } from '../../proto/rpc.ts';

export class ServiceNames {
  readonly #tagsOf: (name: string) => readonly string[];
  /** Null: the tags must be read again. */
  readonly #rows = new Map<string, ServiceName | null>();
  /** By name in lower case. */
  readonly #spellings = new Map<string, readonly string[]>();
  #sorted: readonly string[] | null = null;

  constructor(tagsOf: (name: string) => readonly string[]) {
    this.#tagsOf = tagsOf;
  }

  /** Sorted by name. */
  list(): ServiceName[] {
    this.#sorted ??= [...this.#rows.keys()].sort();
    return this.#sorted.map((name) => this.#rows.get(name) ?? this.#read(name));
  }

  /** This name, or if no service has it, the first one that differs only in case. */
  find(name: string): string {
    return this.#rows.has(name) ? name : (this.#spellings.get(name.toLowerCase())?.[0] ?? name);
  }

  /** An instance was added or removed, or has other tags. `exists`: whether the service still has instances. */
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

  #read(name: string): ServiceName {
    const row = { name, tags: this.#tagsOf(name) };
    this.#rows.set(name, row);
    return row;
  }
}
