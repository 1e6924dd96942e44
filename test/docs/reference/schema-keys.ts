/** Flattens a JSON Schema into a list of keys. */
import { code, list } from './markdown.ts';

export interface Schema {
  readonly type?: string | readonly string[];
  readonly description?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, Schema>>;
}

export interface Key {
  /** Such as `ports.http`, `watches[].type` or `templates.NAME.check`. */
  readonly path: string;
  readonly type: string;
  readonly description: string;
  readonly default?: string;
  /** The variants of its map that have the key, unless all do. */
  readonly only?: string;
}

/** All keys, also nested ones. References are not followed. */
export function keysOf(schema: Schema, path = ''): Key[] {
  const { properties = {}, additionalProperties: values, items, anyOf = [], oneOf = [] } = schema;
  return [
    ...Object.entries(properties).flatMap(([name, value]) => {
      const inner = path === '' ? name : `${path}.${name}`;
      return [
        { path: inner, type: typeOf(value), description: value.description ?? '' },
        ...keysOf(value, inner),
      ];
    }),
    ...(items === undefined ? [] : keysOf(items, `${path}[]`)),
    ...(typeof values === 'object' ? keysOf(values, `${path}.NAME`) : []),
    ...anyOf.flatMap((variant) => keysOf(variant, path)),
    ...(oneOf.length === 0 ? [] : variantKeys(oneOf, path)),
  ];
}

/** Lists keys as Consul's documents do. Keys with the same meaning share one item. */
export function keyList(keys: readonly Key[]): string {
  const pathsByText = new Map<string, string[]>();
  for (const { path, type, default: value, description } of keys) {
    if (description === '') throw new Error(`the key ${path} needs .describe() in its schema`);
    const facts = [...(type === 'any' ? [] : [type]), ...(value === undefined ? [] : [`default ${value}`])];
    const text = `${facts.length === 0 ? '' : ` (${facts.join('; ')})`}: ${description}`;
    pathsByText.set(text, [...(pathsByText.get(text) ?? []), code(path)]);
  }
  return list([...pathsByText].map(([text, paths]) => paths.join(', ') + text));
}

/** For maps whose keys depend on their `type`. A key that several variants share is listed once. */
function variantKeys(variants: readonly Schema[], path: string): Key[] {
  const nameOf = (variant: Schema) => code(variant.properties?.type?.const);
  const typeKey = {
    path: `${path}.type`,
    type: variants.map(nameOf).join(', '),
    description: 'The type of the receiver, which decides which of the other keys apply.',
  };
  const found = new Map<string, { key: Key; names: string[] }>();
  for (const variant of variants) {
    for (const key of keysOf(variant, path).filter((own) => own.path !== typeKey.path)) {
      const id = JSON.stringify(key);
      found.set(id, { key, names: [...(found.get(id)?.names ?? []), nameOf(variant)] });
    }
  }
  const keys = [...found.values()].map(({ key, names }) =>
    names.length === variants.length ? key : { ...key, only: typesText(names, variants.map(nameOf)) },
  );
  return [typeKey, ...keys];
}

/** Says to which types a key applies, by naming either those types or the others, whichever are fewer. */
function typesText(names: readonly string[], all: readonly string[]): string {
  const others = all.filter((name) => !names.includes(name));
  return others.length < names.length
    ? `For all receivers except ${new Intl.ListFormat('en-GB').format(others)}`
    : `For receivers of the type ${names.join(' and ')}`;
}

const typeNames: Readonly<Record<string, string>> = { object: 'map', array: 'list' };
/** Longer enums have a table of their own. */
const valuesMax = 12;

function typeOf(schema: Schema): string {
  if (schema.const !== undefined) return code(schema.const);
  if (schema.enum !== undefined && schema.enum.length <= valuesMax) return schema.enum.map(code).join(', ');
  const definition = /\/(check|service)$/.exec(schema.$ref ?? '')?.[1];
  if (definition !== undefined) return `[${definition}](checks.md#${definition}s)`;
  if (schema.items?.$ref !== undefined) return `list of ${typeOf(schema.items)}`;
  const names = (schema.anyOf ?? schema.oneOf)?.map(typeOf) ?? [schema.type ?? 'any'].flat();
  return [...new Set(names.map((name) => typeNames[name] ?? name))].join(' or ');
}
