/** Reads the flags and numbers in the query of an HTTP request, on agents and on servers. */
import { ExpectedError } from '../errors.ts';

/** Consul accepts exactly these values for a boolean. */
const trueValues = new Set(['1', 't', 'T', 'TRUE', 'true', 'True']);
const falseValues = new Set(['0', 'f', 'F', 'FALSE', 'false', 'False']);

export class QueryParameters {
  readonly query: URLSearchParams;

  constructor(query: URLSearchParams) {
    this.query = query;
  }

  /**
   * True if the parameter is present, whatever its value: `?stale`, `?stale=`, `?stale=0`. Consul reads its flags in this way. For a
   * flag that Consul does not have, use `flag`.
   */
  has(name: string): boolean {
    return this.query.has(name);
  }

  /**
   * Parses a flag that Consul does not have. `?hosts`, `?hosts=1` and `?hosts=true` are true. `?hosts=0`, `?hosts=false` and a missing
   * parameter are false. Throws BAD_REQUEST for a value such as `no`.
   */
  flag(name: string): boolean {
    this.#requireOneValue(name);
    return this.boolean(name, () => `Invalid ${name}: it must be true or false`) ?? this.has(name);
  }

  /** Throws BAD_REQUEST for a query such as `?hosts=1&hosts=0`, because nobody knows which value the client has meant. */
  #requireOneValue(name: string): void {
    if (new Set(this.all(name)).size > 1)
      throw new ExpectedError('BAD_REQUEST', `Invalid ${name}: it is given with different values`);
  }

  get(name: string): string {
    return this.query.get(name) ?? '';
  }

  all(name: string): readonly string[] {
    return this.query.getAll(name);
  }

  /**
   * Parses a boolean query parameter. Returns undefined if it is missing or empty. `message` builds the error text for
   * an invalid value.
   */
  boolean(name: string, message: (value: string) => string): boolean | undefined {
    const value = this.get(name);
    if (value === '') return undefined;
    if (trueValues.has(value)) return true;
    if (falseValues.has(value)) return false;
    throw new ExpectedError('BAD_REQUEST', message(value));
  }

  /** Parses a query parameter as a whole number of at least `min`. Returns null if it is missing or empty. */
  count(name: string, min: number): number | null {
    this.#requireOneValue(name);
    const value = this.get(name);
    if (value === '') return null;
    if (/^\d{1,9}$/.test(value) && Number(value) >= min) return Number(value);
    throw new ExpectedError('BAD_REQUEST', `Invalid ${name}: it must be a whole number, at least ${min}`);
  }
}
