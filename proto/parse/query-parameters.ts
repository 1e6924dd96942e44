/**
 * Reads every flag, number and duration in the query of an HTTP request, on agents and on servers. The
 * methods throw BAD_REQUEST for a value that they do not understand.
 */
import { ExpectedError } from '../errors.ts';
import { parseDuration } from '../time/duration.ts';
import { parseUint64 } from './flags-json.ts';

/** Consul accepts exactly these values for a boolean. */
const trueValues = new Set(['1', 't', 'T', 'TRUE', 'true', 'True']);
const falseValues = new Set(['0', 'f', 'F', 'FALSE', 'false', 'False']);

const consulPaths =
  /^\/v1\/(acl|agent|catalog|coordinate|event|health|kv|operator|session|snapshot|status|txn)(\/|$)/;

/** Builds the error text for an invalid value. */
type Message = (value: string) => string;

export class QueryParameters {
  readonly query: URLSearchParams;
  /** The URL-decoded path, without the query. */
  readonly path: string;

  constructor(query: URLSearchParams, path = '') {
    this.query = query;
    this.path = path;
  }

  /**
   * True if the parameter is present, whatever its value: `?recurse`, `?recurse=`, `?recurse=0`. Consul reads
   * its flags in this way. For a flag that Consul does not have, use `flag`.
   */
  has(name: string): boolean {
    return this.query.has(name);
  }

  /** Returns the first value of the parameter, or '' if the parameter is missing. */
  get(name: string): string {
    return this.query.get(name) ?? '';
  }

  all(name: string): readonly string[] {
    return this.query.getAll(name);
  }

  /**
   * Like `get`, but refuses a query such as `?hosts=1&hosts=0`, because nobody knows which value the client
   * has meant.
   */
  single(name: string): string {
    if (new Set(this.all(name)).size <= 1) return this.get(name);
    throw new ExpectedError('BAD_REQUEST', `Invalid ${name}: it is given with different values`);
  }

  /**
   * Parses a flag that Consul does not have. `?hosts`, `?hosts=1` and `?hosts=true` are true. `?hosts=0`,
   * `?hosts=false` and a missing parameter are false.
   */
  flag(name: string): boolean {
    return (
      parseBoolean(this.single(name), () => `Invalid ${name}: it must be true or false`) ?? this.has(name)
    );
  }

  /** Parses a whole number of at least `min`. Returns null if the parameter is missing or empty. */
  count(name: string, min: number): number | null {
    const value = this.single(name);
    if (value === '') return null;
    return parseCount(value, () => `Invalid ${name}: it must be a whole number, at least ${min}`, min);
  }

  /** Parses a duration such as `5s` into milliseconds. Returns null if the parameter is missing or empty. */
  durationMs(name: string, message: Message): number | null {
    const value = this.single(name);
    const ms = parseMs(value, message);
    if (ms === null || ms >= 0) return ms;
    throw new ExpectedError('BAD_REQUEST', message(value));
  }

  /**
   * Parses a flag such as `stale`, which routes of both Consul and rollcall have: with `has` in Consul's
   * paths, and otherwise with `flag`.
   */
  sharedFlag(name: string): boolean {
    return this.has(name) && (consulPaths.test(this.path) || this.flag(name));
  }

  /**
   * Like `durationMs`, for a parameter such as `wait`. In Consul's paths, the first value counts, and it may
   * be negative.
   */
  sharedDurationMs(name: string, message: Message): number | null {
    if (!this.has(name)) return null;
    return consulPaths.test(this.path) ? parseMs(this.get(name), message) : this.durationMs(name, message);
  }

  /** Parses a boolean as Consul does. Returns undefined if the parameter is missing or empty. */
  boolean(name: string, message: Message): boolean | undefined {
    return parseBoolean(this.get(name), message);
  }

  /**
   * Parses an unsigned 64-bit number as Consul does. Returns null if the parameter is missing. For an empty
   * or invalid value, it throws with the HTTP status `status`, and `message` receives the error text of Go.
   */
  uint64(name: string, message: (reason: string) => string, status = 400): bigint | null {
    if (!this.has(name)) return null;
    const value = this.get(name);
    const digits = parseUint64(value);
    if (digits !== null) return BigInt(digits);
    const reason = /^\d+$/.test(value) ? 'value out of range' : 'invalid syntax';
    const text = message(`strconv.ParseUint: parsing ${JSON.stringify(value)}: ${reason}`);
    throw new ExpectedError('BAD_REQUEST', text, { status });
  }
}

/** Parses a whole number from `min` to `max`, written in decimal digits. */
export function parseCount(value: string, message: Message, min = 0, max = Number.MAX_SAFE_INTEGER): number {
  const count = Number(value);
  if (/^\d+$/.test(value) && count >= min && count <= max) return count;
  throw new ExpectedError('BAD_REQUEST', message(value));
}

function parseBoolean(value: string, message: Message): boolean | undefined {
  if (value === '') return undefined;
  if (trueValues.has(value) || falseValues.has(value)) return trueValues.has(value);
  throw new ExpectedError('BAD_REQUEST', message(value));
}

function parseMs(value: string, message: Message): number | null {
  if (value === '') return null;
  const parsed = parseDuration(value);
  if (parsed.ok) return parsed.ms;
  throw new ExpectedError('BAD_REQUEST', message(value));
}
