/**
 * Functions that define settings. The schema of files, the defaults, `AgentConfig`, reloads and the hiding of secrets are
 * all derived from the definitions in `settings/`.
 */
import type { z } from 'zod';
import { assert } from '../../proto/assert.ts';
import type { Definitions } from './definitions/definitions.ts';
import { type SourceObject, toPlain, valueAt } from './sources/source-tree.ts';

export interface ReadContext {
  /** All layers merged, including the defaults. Each layer is valid. */
  readonly tree: SourceObject;
  readonly definitions: Definitions;
  readonly dev: boolean;
  /** Base folder for relative paths. */
  readonly folder: string;
}

/** A key of configuration files. */
export interface FileKey {
  /** Full path, such as `ports.http`. */
  readonly key: string;
  /** For the reference and for editors. */
  readonly description: string;
  /** Missing for a block, whose keys are defined separately. */
  readonly schema?: z.ZodType;
  /** As it would be written in a file. */
  readonly default?: unknown;
  /** Replaces the default with `--dev`. */
  readonly devDefault?: unknown;
  /** `parts`: a list or map with credentials among other values. */
  readonly secret?: 'all' | 'parts';
}

/** A value that is read from any number of keys. */
export interface Value<T = unknown> {
  readonly keys: readonly FileKey[];
  read(context: ReadContext): T;
  /** Strings that must not appear in any output. */
  secrets(context: ReadContext): readonly string[];
}

export interface ReloadRule {
  /** The key that a reload reports when the value has changed. */
  readonly key: string;
  /** `live`: a reload applies it. `restart`: it keeps its old value. `items`: live, and reported by `diffDefinitions`. */
  readonly reload: 'live' | 'restart' | 'items';
}

/** A field of `AgentConfig`. */
export interface Setting<T = unknown> extends Value<T>, ReloadRule {}

type Values = Readonly<Record<string, Value>>;
type Frozen<T> = T extends object ? Readonly<T> : T;
export type ValuesOf<V extends Values> = {
  readonly [Name in keyof V]: Frozen<ReturnType<V[Name]['read']>>;
};

/** Undefined if the key is not set and has no default. */
type Given<Schema, Default> = z.output<Schema> | (undefined extends Default ? undefined : never);

interface ValueOptions<Schema, Default, T> extends Pick<FileKey, 'key' | 'description'> {
  /** Only validates: zod's own defaults and transforms have no effect. */
  readonly schema: Schema;
  readonly default?: Default;
  readonly devDefault?: z.output<Schema>;
  /** Default: the value as it is in the file. The result must be plain data, because it is sent to another process. */
  readonly convert?: (given: Given<Schema, Default>, context: ReadContext) => T;
  /**
   * Hides the value in `/v1/agent/self` and `config explain`, and adds its strings to `AgentConfig.secrets`. If only
   * parts are secret, a function returns them; `config explain` then hides the inner keys that are named like credentials.
   */
  readonly secret?: true | ((converted: T) => readonly string[]);
}

/** A field of `AgentConfig` that is read from one key. */
export function setting<
  Schema extends z.ZodType,
  const Default extends z.output<Schema> | undefined = undefined,
  T = Given<Schema, Default>,
>(options: ValueOptions<Schema, Default, T> & ReloadRule): NoInfer<Setting<T>> {
  return { ...value<Schema, Default, T>(options), key: options.key, reload: options.reload };
}

/** One of the keys of a `combined` setting. */
export function value<
  Schema extends z.ZodType,
  const Default extends z.output<Schema> | undefined = undefined,
  T = Given<Schema, Default>,
>({ convert, secret, ...fileKey }: ValueOptions<Schema, Default, T>): NoInfer<Value<T>> {
  const given = ({ tree }: ReadContext) => {
    const found = valueAt(tree, fileKey.key.split('.'));
    // The limits of lists and maps apply to each file, so that the merged value may exceed them.
    const isUsable = found?.kind !== 'scalar' || fileKey.schema.safeParse(found.value).success;
    assert(isUsable, `the configuration has no usable ${fileKey.key}`);
    return (found && toPlain(found)) as Given<Schema, Default>;
  };
  const read = (context: ReadContext) => (convert ? convert(given(context), context) : (given(context) as T));
  return {
    keys: [{ ...fileKey, secret: secret && (secret === true ? 'all' : 'parts') }],
    read,
    secrets: (context) => (secret === true ? stringsIn(given(context)) : (secret?.(read(context)) ?? [])),
  };
}

/** A field of `AgentConfig` that is made from several values. Without `convert`, it is an object with these values. */
export function combined<From extends Values, T = ValuesOf<From>>({
  key,
  reload,
  from,
  convert,
}: ReloadRule & {
  readonly from: From;
  readonly convert?: (values: ValuesOf<From>, context: ReadContext) => T;
}): NoInfer<Setting<T>> {
  return {
    key,
    reload,
    keys: Object.values(from).flatMap(({ keys }) => keys),
    read: (context) => (convert ? convert(readAll(from, context), context) : (readAll(from, context) as T)),
    secrets: (context) => Object.values(from).flatMap(({ secrets }) => secrets(context)),
  };
}

/** Defines the map that contains the keys of these settings or values, and returns them. */
export function block<V extends Values>(key: string, description: string, values: V): V {
  const entries = Object.entries(values).map(([name, each]) => [
    name,
    { ...each, keys: [{ key, description }, ...each.keys] },
  ]);
  return Object.fromEntries(entries);
}

export function readAll<V extends Values>(values: V, context: ReadContext): ValuesOf<V> {
  return Object.fromEntries(
    Object.entries(values).map(([name, { read }]) => [name, read(context)]),
  ) as ValuesOf<V>;
}

function stringsIn(given: unknown): readonly string[] {
  return typeof given === 'string' ? [given] : Object.values(given ?? {}).flatMap(stringsIn);
}
