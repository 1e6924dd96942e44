/**
 * Functions that define settings. The schema of files, the defaults, `AgentConfig`, reloads and the hiding of
 * secrets are all derived from the definitions in `settings/`.
 */
import type { z } from 'zod';
import { assert } from '../../proto/assert.ts';
import type { Definitions } from './definitions/definitions.ts';
import { type SourceObject, toPlain, valueAt } from './sources/source-tree.ts';

export interface ReadContext {
  /**
   * The merged settings of all sources: defaults, files and flags. Each source has already been validated.
   */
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
  /** Text for the configuration reference and for the JSON Schema that editors use. */
  readonly description: string;
  /**
   * Schema of the value. A key that only groups other keys, such as `ports`, has no schema, because its inner
   * keys are defined separately.
   */
  readonly schema?: z.ZodType;
  /** The default value, in the form in which it would be written in a file. */
  readonly default?: unknown;
  /** The default that applies instead when the agent runs with `--dev`. */
  readonly devDefault?: unknown;
  /**
   * Marks the key as secret: `all` for the whole value, `parts` for a list or map that has credentials among
   * other values.
   */
  readonly secret?: 'all' | 'parts';
}

/** A configuration value that is computed from any number of keys in the files. */
export interface Value<T = unknown> {
  readonly keys: readonly FileKey[];
  read(context: ReadContext): T;
  /** Returns the secret strings in this value, which must not appear in any output. */
  secrets(context: ReadContext): readonly string[];
}

export interface ReloadRule {
  /** The key that a reload reports when the value has changed. */
  readonly key: string;
  /**
   * What a reload does with a changed value. `live`: applies it. `restart`: keeps the old value until a
   * restart. `items`: applies it, and `diffDefinitions` reports each changed check or service.
   */
  readonly reload: 'live' | 'restart' | 'items';
}

/** The definition of one field of `AgentConfig`. */
export interface Setting<T = unknown> extends Value<T>, ReloadRule {}

type Values = Readonly<Record<string, Value>>;
type Frozen<T> = T extends object ? Readonly<T> : T;
export type ValuesOf<V extends Values> = {
  readonly [Name in keyof V]: Frozen<ReturnType<V[Name]['read']>>;
};

/** The type of a key's value in the merged files. It includes undefined if the key has no default. */
type Given<Schema, Default> = z.output<Schema> | (undefined extends Default ? undefined : never);

interface ValueOptions<Schema, Default, T> extends Pick<FileKey, 'key' | 'description'> {
  /**
   * The zod schema that validates the value. It does not change the value: zod's own defaults and transforms
   * have no effect.
   */
  readonly schema: Schema;
  readonly default?: Default;
  readonly devDefault?: z.output<Schema>;
  /**
   * Converts the value from the file to its form in `AgentConfig`. By default the value is used unchanged.
   * The result must be plain data, because a child process loads the configuration and sends it to the agent.
   */
  readonly convert?: (given: Given<Schema, Default>, context: ReadContext) => T;
  /**
   * Marks the value as secret. It is then hidden in `/v1/agent/self` and `config explain`, and its strings
   * are added to `AgentConfig.secrets`. If only parts are secret, pass a function that returns those parts.
   * `config explain` then hides the inner keys that are named like credentials.
   */
  readonly secret?: true | ((converted: T) => readonly string[]);
}

/** Defines a field of `AgentConfig` that is read from one configuration key. */
export function setting<
  Schema extends z.ZodType,
  const Default extends z.output<Schema> | undefined = undefined,
  T = Given<Schema, Default>,
>(options: ValueOptions<Schema, Default, T> & ReloadRule): NoInfer<Setting<T>> {
  return { ...value<Schema, Default, T>(options), key: options.key, reload: options.reload };
}

/** Defines one of the configuration keys from which `combined` builds a setting. */
export function value<
  Schema extends z.ZodType,
  const Default extends z.output<Schema> | undefined = undefined,
  T = Given<Schema, Default>,
>({ convert, secret, ...fileKey }: ValueOptions<Schema, Default, T>): NoInfer<Value<T>> {
  const given = ({ tree }: ReadContext) => {
    const found = valueAt(tree, fileKey.key.split('.'));
    // Validate only scalars again. Size limits of lists and maps apply to each file, so the merged value may
    // exceed them.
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

/**
 * Defines a field of `AgentConfig` that is built from the several values in `from`. Without `convert`, the
 * field is an object with these values.
 */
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

/**
 * Declares a configuration block, such as `ports`, that contains the keys of `values`. Returns the same
 * values, each with the block added to its list of keys.
 */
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
