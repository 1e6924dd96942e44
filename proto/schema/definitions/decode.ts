/**
 * Converts any value to the keys and types of a schema and reports all problems at once.
 *
 * Consul accepts keys in CamelCase in any case (`TLSSkipVerify`, `tlsskipverify`) and some in snake_case. They become the
 * snake_case keys of the schema, and messages show them as they are in the input.
 */

import type { z } from 'zod';
import { suggest } from '../../text/suggest.ts';
import { parseUntrusted } from '../parse-untrusted.ts';
import { duration } from './fields.ts';
import { type DefinitionProblem, jsonTypeName, type Path, problem } from './problem.ts';

export interface DecodeOptions {
  /**
   * Meaning of a number as a duration: nanoseconds, as in Consul's JSON (default), or an error, as in YAML,
   * where `interval: 10` does not mean ten nanoseconds.
   */
  readonly numericDurations?: 'nanoseconds' | 'refused';
  /** Default: they are a problem. */
  readonly unknownKeys?: 'ignored';
}

export interface Decoded<Raw> {
  /** The valid keys, so that they can be checked too; undefined if there are none. */
  readonly raw: Raw | undefined;
  readonly problems: readonly DefinitionProblem[];
  /** Path of a schema key with the spelling of the input. */
  spelt(path: Path): Path;
  /** Whether a key is in the input and invalid. It must not be reported as missing too. */
  isFaulty(path: Path): boolean;
}

/** Consul's error messages for these keys. */
const consulTexts: Readonly<Record<string, string>> = { status: 'Bad check status' };

/** Aliases of schema keys, in lower case. */
const aliases: Readonly<Record<string, string>> = {
  script_args: 'args',
  scriptargs: 'args',
  check_id: 'id',
  checkid: 'id',
};

/** Keys of enumerations that some clients always send, with '' if they are not set. */
const openWhenEmpty = new Set(['status']);

/** Maximum number of unknown keys to report. Each one needs a search for a suggestion. */
const problemsMax = 100;

/** Words that Go writes in capital letters. */
const initialisms = new Set(['id', 'http', 'tcp', 'udp', 'grpc', 'tls', 'ttl', 'os', 'dns', 'icmp', 'snmp']);

export function decode<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  options: DecodeOptions = {},
): Decoded<z.output<Schema>> {
  const reader = new KeyReader(options);
  const named = reader.read(schema, value);
  const { problems, faulty } = reader;
  const spelt = (path: Path) => findInInput(schema, value, path).path;
  const parsed = parseUntrusted(schema, named);
  for (const issue of parsed.error?.issues ?? []) {
    const path = issue.path as Path;
    problems.push(fromIssue(issue, findInInput(schema, value, path), valueAt(named, path)));
  }
  for (const issue of parsed.error?.issues ?? []) {
    // A list with an invalid item is invalid as a whole.
    const path = (issue.path as Path).slice(
      0,
      issue.path.findLastIndex((step) => typeof step === 'string') + 1,
    );
    faulty.add(JSON.stringify(spelt(path)));
    const parent = valueAt(named, path.slice(0, -1));
    if (path.length > 0 && typeof parent === 'object' && parent !== null) {
      Reflect.deleteProperty(parent, path.at(-1)!);
    }
  }
  return {
    raw: parsed.success ? parsed.data : parseUntrusted(schema, named).data,
    problems,
    spelt,
    isFaulty: (path) => faulty.size > 0 && faulty.has(JSON.stringify(spelt(path))),
  };
}

function valueAt(value: unknown, path: Path): unknown {
  return path.reduce<unknown>((at, key) => (at as Record<string, unknown> | undefined)?.[key], value);
}

/** Copies a value with the keys of a schema. */
class KeyReader {
  readonly problems: DefinitionProblem[] = [];
  /** Paths in the input of keys that were left out, or that are the suggestion for an unknown key. */
  readonly faulty = new Set<string>();
  readonly #options: DecodeOptions;
  /** Path in the input. */
  readonly #at: Array<string | number> = [];

  constructor(options: DecodeOptions) {
    this.#options = options;
  }

  /** Keys with null are left out. */
  read(schema: unknown, value: unknown): unknown {
    if (this.#options.numericDurations === 'refused' && typeof value === 'number' && isDuration(schema)) {
      this.faulty.add(JSON.stringify(this.#at));
      this.#report(() => problem([...this.#at], 'needs a unit', { suggestion: `${value}s` }));
      return undefined;
    }
    if (typeof value !== 'object' || value === null) return value;
    const inner = unwrap(schema);
    if (Array.isArray(value)) {
      if (inner?.type !== 'array') return value;
      return value.map((item, index) => this.#below(index, inner.element, item));
    }
    if (inner?.type === 'record') {
      const entries = Object.entries(value).filter(([, item]) => item !== null);
      return Object.fromEntries(entries.map(([key, item]) => [key, this.#below(key, inner.valueType, item)]));
    }
    return inner?.type === 'object' ? this.#readObject(inner.shape!, value) : value;
  }

  #below(key: string | number, schema: unknown, value: unknown): unknown {
    this.#at.push(key);
    const read = this.read(schema, value);
    this.#at.pop();
    return read;
  }

  #readObject(shape: Readonly<Record<string, unknown>>, value: object): Record<string, unknown> {
    const out: Record<string, unknown> = {};
    for (const [key, item] of Object.entries(value)) {
      const name = nameOf(shape, key);
      if (name === undefined && this.#options.unknownKeys === 'ignored') continue;
      if (name === undefined) this.#report(() => this.#unknownKey(key, Object.keys(shape)));
      else if (Object.hasOwn(out, name)) {
        const former = Object.keys(value).find((each) => nameOf(shape, each) === name);
        this.#report(() => problem([...this.#at, key], `is given twice, here and as "${former}"`));
      } else if (item !== null && !(item === '' && openWhenEmpty.has(name))) {
        out[name] = this.#below(key, shape[name], item);
      }
    }
    return out;
  }

  #unknownKey(key: string, known: string[]): DefinitionProblem {
    const suggestion = suggest(key, known);
    if (suggestion !== undefined) this.faulty.add(JSON.stringify([...this.#at, suggestion]));
    return problem([...this.#at, key], 'is not a known key', {
      ...(suggestion === undefined ? {} : { suggestion }),
      consul: `Request decode failed: json: unknown field ${JSON.stringify(key)}`,
    });
  }

  #report(make: () => DefinitionProblem): void {
    if (this.problems.length < problemsMax) this.problems.push(make());
  }
}

interface InputPlace {
  readonly path: Path;
  /** The last schema key of the path that is in the input. The keys after it were chosen by the user. */
  readonly field: string;
}

/** Finds the keys of a schema path in the input, which may spell them differently. */
function findInInput(schema: unknown, value: unknown, path: Path): InputPlace {
  const found: Array<string | number> = [];
  let field = '';
  let inner = unwrap(schema);
  let at = value;
  for (const step of path) {
    const { shape } = inner ?? {};
    const keys = shape !== undefined && typeof at === 'object' ? Object.entries(at ?? {}) : [];
    const key = keys.find(([each, item]) => item !== null && nameOf(shape!, each) === step)?.[0];
    if (key !== undefined) field = String(step);
    found.push(key ?? step);
    at = valueAt(at, [key ?? step]);
    inner = unwrap(shape?.[step] ?? inner?.element ?? inner?.valueType);
  }
  return { path: found, field };
}

function fromIssue(issue: z.core.$ZodIssue, { path, field }: InputPlace, value: unknown): DefinitionProblem {
  const consul = consulTexts[field];
  if (consul !== undefined && value !== undefined) {
    return problem(path, messageOfIssue(issue, value), { consul });
  }
  // Other messages show the value.
  if (typeof value === 'number' && /^snmp_(?:community|\w+_password)$/.test(field)) {
    return problem(path, 'must be a string: put it in quotes');
  }
  switch (issue.code) {
    case 'invalid_type':
      return problem(path, messageOfIssue(issue, value), {
        consul: `Request decode failed: json: cannot unmarshal ${jsonTypeName(value)} into Go struct field .${goFieldName(field)} of type ${goTypes[issue.expected] ?? issue.expected}`,
      });
    case 'custom':
      return problem(
        path,
        issue.message,
        issue.params?.consul ? { consul: String(issue.params.consul) } : {},
      );
    default:
      return problem(path, messageOfIssue(issue, value));
  }
}

const goTypes: Readonly<Record<string, string>> = {
  boolean: 'bool',
  number: 'int',
  int: 'int',
  array: '[]string',
  record: 'map[string]string',
};

const expectedNames: Readonly<Record<string, string>> = {
  string: 'a string',
  boolean: 'true or false',
  number: 'a number',
  int: 'a whole number',
  array: 'a list',
  record: 'a map',
  object: 'a map',
};

function messageOfIssue(issue: z.core.$ZodIssue, value: unknown): string {
  switch (issue.code) {
    case 'invalid_type':
      return `must be ${expectedNames[issue.expected] ?? issue.expected}, not ${describe(value)}`;
    case 'invalid_value':
      return `must be one of ${issue.values.join(', ')}, not ${describe(value)}`;
    case 'too_small':
      return `must be at least ${issue.minimum}`;
    case 'too_big':
      return issue.origin === 'string' || issue.origin === 'array'
        ? `must have at most ${issue.maximum} ${issue.origin === 'string' ? 'characters' : 'items'}`
        : `must be at most ${issue.maximum}`;
    case 'invalid_union':
      return issue.message === 'Invalid input' ? `cannot be ${describe(value)}` : issue.message;
    default:
      return issue.message;
  }
}

function describe(value: unknown): string {
  if (Array.isArray(value)) return 'a list';
  if (typeof value === 'object') return 'a map';
  return typeof value === 'string' ? JSON.stringify(value.slice(0, 60)) : String(value);
}

/** `tls_skip_verify` → `TLSSkipVerify`, as in Consul's messages. */
function goFieldName(key: string): string {
  const words = key.split('_').map((word) => (initialisms.has(word) ? word.toUpperCase() : capital(word)));
  return words.join('').replace(/^H2ping/, key === 'h2ping' ? 'H2PING' : 'H2Ping');
}

function capital(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1);
}

/** The schema key for a key of the input. */
export function nameOf(shape: Readonly<Record<string, unknown>>, key: string): string | undefined {
  const known = index(shape);
  return known.get(key) ?? known.get(key.toLowerCase());
}

const indexes = new WeakMap<object, Map<string, string>>();

/** All spellings of the keys of a schema, in lower case and in Go's form; computed once per schema. */
function index(shape: Readonly<Record<string, unknown>>): Map<string, string> {
  let known = indexes.get(shape);
  if (known === undefined) {
    known = new Map();
    for (const name of Object.keys(shape)) known.set(name, name).set(name.replaceAll('_', ''), name);
    for (const [alias, name] of Object.entries(aliases)) {
      if (Object.hasOwn(shape, name) && !known.has(alias)) known.set(alias, name);
    }
    // The form that Consul's clients use, so that it needs no conversion.
    for (const [spelling, name] of [...known]) known.set(goFieldName(spelling), name);
    indexes.set(shape, known);
  }
  return known;
}

/** Internal definition of a zod schema that contains the inner schema. */
interface Inside {
  readonly type: string;
  readonly shape?: Readonly<Record<string, unknown>>;
  readonly element?: unknown;
  readonly valueType?: unknown;
  readonly innerType?: unknown;
  readonly in?: unknown;
}

export function unwrap(schema: unknown): Inside | null {
  let inner = inside(schema);
  while (inner?.type === 'optional' || inner?.type === 'pipe') {
    inner = inside(inner.type === 'pipe' ? inner.in : inner.innerType);
  }
  return inner ?? null;
}

export function isDuration(schema: unknown): boolean {
  return schema === duration || inside(schema)?.innerType === duration;
}

function inside(schema: unknown): Inside | undefined {
  return (schema as { def?: Inside } | undefined)?.def;
}
