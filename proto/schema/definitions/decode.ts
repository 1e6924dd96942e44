/**
 * Parses untrusted input with a schema, and reports all errors at once.
 *
 * Consul accepts keys in CamelCase, ignoring case (`TLSSkipVerify`, `tlsskipverify`), and some keys in
 * snake_case. All these spellings are converted to the snake_case keys of the schema. Error messages show a
 * key as it is spelled in the input.
 */

import type { z } from 'zod';
import { explainUnknownKey } from '../../wording/unknown-key.ts';
import { parseUntrusted } from '../parse-untrusted.ts';
import { duration } from './fields.ts';
import { argsAdvice } from './likely-mistakes.ts';
import { type DefinitionProblem, jsonTypeName, type Path, problem } from './problem.ts';

export interface DecodeOptions {
  /**
   * How to treat a plain number where a duration is expected. `nanoseconds` (the default) follows Consul's
   * JSON. `refused` makes it an error, which suits YAML, where nobody means ten nanoseconds by
   * `interval: 10`.
   */
  readonly numericDurations?: 'nanoseconds' | 'refused';
  /** Set this to ignore all unknown keys, or those without a value. By default, they are reported as errors. */
  readonly unknownKeys?: 'ignored' | 'ignoredIfEmpty';
  /**
   * Set this if only the first problem is needed, as for an HTTP response. Later problems may then be left
   * out.
   */
  readonly abortEarly?: boolean;
  /** Whether the check at this path of the input gets the keys of `consul-meaning.ts`. Default: none does. */
  readonly isOfConsul?: (path: Path) => boolean;
}

export interface Decoded<Raw> {
  /**
   * The parsed value with its invalid keys removed, so that the caller can still validate the other keys.
   * Undefined if the value cannot be parsed even without the invalid keys.
   */
  readonly raw: Raw | undefined;
  readonly problems: readonly DefinitionProblem[];
  /**
   * Converts a path of schema keys to the way the input spells them, for example `tls_skip_verify` to
   * `TLSSkipVerify`.
   */
  spelt(path: Path): Path;
  /**
   * Whether the key at `path` is present in the input but invalid. Callers use this to avoid also reporting
   * the key as missing.
   */
  isFaulty(path: Path): boolean;
  /** Like the option of this name, but for a path of schema keys. */
  isOfConsul(path: Path): boolean;
}

/** Consul's error message for an invalid value, by key. */
const consulTexts: Readonly<Record<string, string>> = { status: 'Bad check status' };

/** Aliases of schema keys, in lower case. */
const aliases: Readonly<Record<string, string>> = {
  script_args: 'args',
  scriptargs: 'args',
  check_id: 'id',
  checkid: 'id',
};

/** Keys with an enumeration type for which '' means "not set", because some API clients always send them. */
const openWhenEmpty = new Set(['status']);

/**
 * Maximum number of unknown keys to report. The limit exists because finding a spelling suggestion for each
 * key takes time.
 */
const problemsMax = 100;

/** Words that Go writes in capital letters. */
const initialisms = new Set([
  'id',
  'http',
  'tcp',
  'udp',
  'grpc',
  'tls',
  'ttl',
  'os',
  'dns',
  'icmp',
  'snmp',
  'oidc',
]);

export function decode<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  options: DecodeOptions = {},
): Decoded<z.output<Schema>> {
  const reader = new KeyReader(options);
  const named = reader.read(schema, value);
  const { problems, faulty } = reader;
  const spelt = (path: Path) => findInInput(reader, schema, value, path).path;
  // zod would generate one function for the many keys of a check. V8 needs up to 30 MiB to optimize that
  // function, and malloc keeps the memory.
  const parse = () => parseUntrusted(schema, named, { ...options, jitless: true });
  const parsed = parse();
  for (const issue of parsed.error?.issues ?? []) {
    const path = issue.path as Path;
    problems.push(fromIssue(issue, findInInput(reader, schema, value, path), valueAt(named, path)));
  }
  for (const issue of parsed.error?.issues ?? []) {
    // Remove the invalid key, so that the rest can be parsed again. For an invalid list item, remove the key
    // of the whole list.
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
    raw: parsed.success ? parsed.data : parse().data,
    problems,
    spelt,
    isFaulty: (path) => faulty.size > 0 && faulty.has(JSON.stringify(spelt(path))),
    isOfConsul: (path) => options.isOfConsul?.(spelt(path)) === true,
  };
}

/** Whether a value is what Go sends for a field that is not set. */
export function isEmpty(value: unknown): boolean {
  return !value || value === '0s' || (typeof value === 'object' && Object.keys(value).length === 0);
}

function valueAt(value: unknown, path: Path): unknown {
  return path.reduce<unknown>((at, key) => (at as Record<string, unknown> | undefined)?.[key], value);
}

/** Copies an input value and renames its keys to the spelling of the schema. */
class KeyReader {
  readonly problems: DefinitionProblem[] = [];
  /**
   * Input paths (as JSON) of the keys that must not be reported as missing, because another error already
   * covers them. These are keys that were dropped as invalid, and keys that an error suggests as the
   * correction of a misspelled key.
   */
  readonly faulty = new Set<string>();
  readonly #options: DecodeOptions;
  /** Path in the input of the value that is being read. */
  readonly #at: Array<string | number> = [];
  /** For each object of the input that has an error: its keys, by the schema key that they stand for. */
  #spellings: Map<object, Map<unknown, string>> | undefined;

  constructor(options: DecodeOptions) {
    this.#options = options;
  }

  /** Returns a copy of `value` with the schema's keys. Keys whose value is null are left out. */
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

  /**
   * Returns the first key of `value` that stands for the schema key `name`. Many errors share one pass over
   * the keys.
   */
  spelling(
    shape: Readonly<Record<string, unknown>>,
    value: object,
    name: string | number,
  ): string | undefined {
    this.#spellings ??= new Map();
    if (!this.#spellings.has(value)) {
      const keys = Object.keys(value).filter((key) => Reflect.get(value, key) !== null);
      this.#spellings.set(value, new Map(keys.reverse().map((key) => [nameOf(shape, key), key])));
    }
    return this.#spellings.get(value)!.get(name);
  }

  #below(key: string | number, schema: unknown, value: unknown): unknown {
    this.#at.push(key);
    const read = this.read(schema, value);
    this.#at.pop();
    return read;
  }

  #readObject(shape: Readonly<Record<string, unknown>>, value: object): Record<string, unknown> {
    const out: Record<string, unknown> = {};
    const known = index(shape);
    for (const key of Object.keys(value)) {
      const item: unknown = (value as Record<string, unknown>)[key];
      const name = known.get(key) ?? nameOf(shape, key);
      const { unknownKeys } = this.#options;
      if (name === undefined && unknownKeys && (unknownKeys === 'ignored' || isEmpty(item))) continue;
      if (name === undefined) this.#report(() => this.#unknownKey(key, Object.keys(shape), item));
      else if (Object.hasOwn(out, name)) {
        const former = this.spelling(shape, value, name);
        this.#report(() => problem([...this.#at, key], `is given twice, here and as "${former}"`));
      } else if (item !== null && !(item === '' && openWhenEmpty.has(name))) {
        out[name] = typeof item === 'string' ? item : this.#below(key, shape[name], item);
      }
    }
    return out;
  }

  #unknownKey(key: string, known: string[], value: unknown): DefinitionProblem {
    const { message, suggestion, meant } = explainUnknownKey(key, known, value);
    if (meant !== undefined) this.faulty.add(JSON.stringify([...this.#at, meant]));
    return problem([...this.#at, key], message, {
      ...(suggestion === undefined ? {} : { suggestion }),
      consul: `Request decode failed: json: unknown field ${JSON.stringify(key)}`,
    });
  }

  #report(make: () => DefinitionProblem): void {
    if (this.problems.length < (this.#options.abortEarly ? 1 : problemsMax)) this.problems.push(make());
  }
}

interface InputPlace {
  readonly path: Path;
  /**
   * The last key in the path that the schema defines and that is present in the input. Any keys after it in
   * the path are chosen by the user, such as the keys of a map.
   */
  readonly field: string;
}

/** Finds the keys of a schema path in the input, which may spell them differently. */
function findInInput(reader: KeyReader, schema: unknown, value: unknown, path: Path): InputPlace {
  const found: Array<string | number> = [];
  let field = '';
  let inner = unwrap(schema);
  let at = value;
  for (const step of path) {
    const { shape } = inner ?? {};
    const key =
      shape !== undefined && typeof at === 'object' && at !== null
        ? reader.spelling(shape, at, step)
        : undefined;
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
  // Use a special message for SNMP secrets, because the general messages would print the value.
  if (typeof value === 'number' && /^snmp_(?:community|\w+_password)$/.test(field)) {
    return problem(path, 'must be a string: put it in quotes');
  }
  switch (issue.code) {
    case 'invalid_type':
      return problem(
        path,
        messageOfIssue(issue, value) + (issue.expected === 'array' ? listAdvice(field) : ''),
        {
          consul: `Request decode failed: json: cannot unmarshal ${jsonTypeName(value)} into Go struct field .${goFieldName(field)} of type ${goTypes[issue.expected] ?? issue.expected}`,
        },
      );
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

/**
 * Returns an example for a list whose items are not obvious, such as `: write depends_on: [{node: NAME}]`, or
 * ''.
 */
function listAdvice(field: string): string {
  if (field === 'args') return `: ${argsAdvice}`;
  return field === 'depends_on' ? ': write depends_on: [{node: NAME}]' : '';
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
    case 'invalid_type': {
      const needsQuotes = issue.expected === 'string' && ['number', 'boolean'].includes(typeof value);
      const advice = needsQuotes ? ' (put it in quotes)' : '';
      return `must be ${expectedNames[issue.expected] ?? issue.expected}, not ${describe(value)}${advice}`;
    }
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

/** Returns the schema key that an input key stands for, or undefined if the key is unknown. */
export function nameOf(shape: Readonly<Record<string, unknown>>, key: string): string | undefined {
  const known = index(shape);
  return known.get(key) ?? known.get(key.toLowerCase());
}

const indexes = new WeakMap<object, Map<string, string>>();

/**
 * Returns a map from every accepted spelling of a key (lower case or Go's form) to the schema key. The map is
 * computed once per schema.
 */
function index(shape: Readonly<Record<string, unknown>>): Map<string, string> {
  let known = indexes.get(shape);
  if (known === undefined) {
    known = new Map();
    for (const name of Object.keys(shape)) known.set(name, name).set(name.replaceAll('_', ''), name);
    for (const [alias, name] of Object.entries(aliases)) {
      if (Object.hasOwn(shape, name) && !known.has(alias)) known.set(alias, name);
    }
    // Also add Go's spelling, which Consul's clients send, so that it is found without converting the key to
    // lower case.
    for (const [spelling, name] of [...known]) known.set(goFieldName(spelling), name);
    indexes.set(shape, known);
  }
  return known;
}

/** The fields of zod's internal schema definition (`def`) that lead to nested schemas. */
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
