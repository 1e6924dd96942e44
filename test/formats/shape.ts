/**
 * Lists the structure of a value as lines such as `.servers[].port?: number`, from a JSON Schema or a
 * TypeScript type.
 *
 *     .key     a key of an object; `.key?` may be missing
 *     .*       any key of a map
 *     []       any item of a list; `[0]` is the first item of a tuple
 *     <k=v>    the variant of a union whose key `k` has the value `v`
 *
 * A path has one line for each type or value that it can have, so adding a key or a value only adds lines.
 */
import { API, type Checker, SymbolFlags, type Type, TypeFlags } from 'typescript/sync';
import { z } from 'zod';

/** The part of JSON Schema that describes structure. Limits, such as the length of a string, are left out. */
interface Schema {
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema | boolean;
  readonly prefixItems?: readonly Schema[];
}

export function linesOfSchema(schema: z.ZodType): string[] {
  // An empty registry keeps schemas that have an `id` in place, instead of moving them to `$defs`.
  const options = { io: 'input', unrepresentable: 'any', metadata: z.registry<never>() } as const;
  return sorted(linesAt('', z.toJSONSchema(schema, options) as Schema));
}

/** Returns the lines of each property of an interface that a file of the project exports. */
export function linesOfInterface(tsconfig: string, file: string, name: string): Map<string, string[]> {
  const api = new API();
  try {
    const { program, checker } = api
      .createSnapshot({ openProjects: [tsconfig] })
      .getConfiguredProject(tsconfig)!;
    const exported = checker.getMemberInModuleExports(
      checker.getSymbolAtLocation(program.getSourceFile(file)!)!,
      name,
    );
    const { properties } = new TypeReader(checker).schemaOf(checker.getDeclaredTypeOfSymbol(exported!));
    return new Map(Object.entries(properties!).map(([key, schema]) => [key, sorted(linesAt('', schema))]));
  } finally {
    api.close();
  }
}

function sorted(lines: string[]): string[] {
  return [...new Set(lines)].sort();
}

function linesAt(path: string, schema: Schema): string[] {
  const variants = variantsOf(schema);
  const objects = variants.filter(({ type }) => type === 'object');
  const key = objects.length > 1 ? discriminatorOf(objects) : undefined;
  const lines = variants.filter(({ type }) => type !== 'object').flatMap((each) => linesOfOther(path, each));
  if (key === undefined) return [...lines, ...linesOfObjects(path, objects)];
  const byValue = objects.flatMap((object) =>
    variantsOf(object.properties![key]!).flatMap((value) => {
      const { [key]: _, ...properties } = object.properties!;
      return linesOfObjects(`${path}<${key}=${value.const}>`, [{ ...object, properties }]);
    }),
  );
  return [...lines, `${path}: object`, ...byValue];
}

function variantsOf(schema: Schema): Schema[] {
  const { type, anyOf = schema.oneOf ?? schema.allOf } = schema;
  if (anyOf !== undefined) return anyOf.flatMap(variantsOf);
  if (schema.enum !== undefined) return schema.enum.map((value) => ({ const: value }));
  return Array.isArray(type) ? type.map((each) => ({ ...schema, type: each })) : [schema];
}

/** Finds a key that has fixed texts in each of the objects, and not the same ones in all. */
function discriminatorOf(objects: readonly Schema[]): string | undefined {
  return Object.keys(objects[0]!.properties ?? {})
    .sort()
    .find((key) => {
      const values = objects.map(({ properties }) =>
        variantsOf(properties?.[key] ?? {}).map((each) => each.const),
      );
      return (
        values.flat().every((value) => typeof value === 'string') && new Set(values.map(String)).size > 1
      );
    });
}

/** Describes objects as one, in which a key is optional unless all of them require it. */
function linesOfObjects(path: string, objects: readonly Schema[]): string[] {
  return objects.flatMap(({ properties = {}, additionalProperties: rest }) => [
    `${path}: object`,
    ...Object.entries(properties).flatMap(([key, value]) => {
      const mark = objects.every(({ required }) => required?.includes(key)) ? '' : '?';
      return linesAt(`${path}.${key}${mark}`, value);
    }),
    ...(typeof rest === 'object' ? linesAt(`${path}.*`, rest) : []),
  ]);
}

function linesOfOther(path: string, schema: Schema): string[] {
  if ('const' in schema) return [`${path}: ${JSON.stringify(schema.const)}`];
  const { type = 'any', items, prefixItems = [] } = schema;
  return [
    `${path}: ${type === 'integer' ? 'number' : type}`,
    ...prefixItems.flatMap((item, at) => linesAt(`${path}[${at}]`, item)),
    ...(typeof items === 'object' ? linesAt(`${path}[]`, items) : []),
  ];
}

/** Converts TypeScript types to JSON Schemas. */
class TypeReader {
  readonly #checker: Checker;
  /** The types that have been converted, by id. A type that contains itself has `{}` in its inner place. */
  readonly #known = new Map<number, Schema>();

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  schemaOf(type: Type): Schema {
    if (!this.#known.has(type.id)) {
      this.#known.set(type.id, {});
      this.#known.set(type.id, this.#convert(type));
    }
    return this.#known.get(type.id)!;
  }

  #convert(type: Type): Schema {
    const checker = this.#checker;
    if (type.isErrorType())
      throw new Error('test/formats/types.ts has a type error: run `npx tsc -p test/formats`');
    if (type.flags & (TypeFlags.Any | TypeFlags.Unknown) || type.getAliasSymbol()?.name === 'JSONType')
      return {};
    if (type.flags & (TypeFlags.Undefined | TypeFlags.Never)) return { anyOf: [] };
    if (type.isUnionType()) return { anyOf: type.getTypes().map((each) => this.schemaOf(each)) };
    if (type.isLiteralType()) return { const: type.value };
    if (!type.isObjectType() && !type.isIntersectionType()) return { type: checker.typeToString(type) };
    if (type.getSymbol()?.name === 'Uint8Array') return { type: 'bytes' };
    if (type.isTypeReference()) {
      const inner = () => checker.getTypeArguments(type).map((each) => this.schemaOf(each));
      if (checker.isTupleType(type)) return { type: 'array', prefixItems: inner() };
      if (checker.isArrayType(type)) return { type: 'array', items: inner()[0]! };
      if (/^(Readonly)?Map$/.test(type.getSymbol()?.name ?? ''))
        return { type: 'object', additionalProperties: inner()[1]! };
    }
    const symbols = checker.getPropertiesOfType(type);
    const types = symbols.length === 0 ? [] : checker.getTypeOfSymbol(symbols);
    const [index] = checker.getIndexInfosOfType(type);
    return {
      type: 'object',
      properties: Object.fromEntries(symbols.map(({ name }, at) => [name, this.schemaOf(types[at]!)])),
      required: symbols.filter(({ flags }) => !(flags & SymbolFlags.Optional)).map(({ name }) => name),
      ...(index !== undefined && { additionalProperties: this.schemaOf(index.valueType) }),
    };
  }
}
