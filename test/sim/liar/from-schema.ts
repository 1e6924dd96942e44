/**
 * Generates a value that fits a zod schema. `Values` supplies the texts and numbers, so new methods and
 * fields need no code here.
 */
import type { z } from 'zod';
import type { Values } from './values.ts';

/** How often a value is drawn again if a pattern, a range or a refinement rejects it. */
const attemptsMax = 6;

/**
 * `field` is the path of the value, such as `.records.service.name`. The result can violate a rule that is
 * rarely met by chance.
 */
export function fromSchema(schema: z.core.$ZodType, values: Values, field = ''): unknown {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  const isLeaf = ['string', 'number', 'custom'].includes(def.type);
  const isRefined = def.type === 'object' && def.checks !== undefined && def.checks.length > 0;
  let value = draw(def, values, field);
  if (!isLeaf && !isRefined) return value;
  for (let left = attemptsMax; left > 0 && !(schema as z.ZodType).safeParse(value).success; left--)
    value = draw(def, values, field);
  return value;
}

function draw(def: z.core.$ZodTypes['_zod']['def'], values: Values, field: string): unknown {
  const { random } = values;
  const inner = (schema: z.core.$ZodType, path = field) => fromSchema(schema, values, path);
  switch (def.type) {
    case 'string':
      return values.text(field);
    case 'number':
      return values.number(field);
    case 'boolean':
      return random.chance(0.5);
    case 'literal':
      return random.pick(def.values);
    case 'enum':
      return random.pick(Object.values(def.entries));
    case 'null':
      return null;
    case 'undefined':
    case 'never':
      return undefined;
    case 'optional':
      return random.chance(0.6) ? undefined : inner(def.innerType);
    case 'nullable':
      return random.chance(values.nullShare(field)) ? null : inner(def.innerType);
    case 'readonly':
    case 'default':
    case 'prefault':
    case 'nonoptional':
    case 'catch':
      return inner(def.innerType);
    case 'pipe':
      return inner(def.in._zod.def.type === 'custom' ? def.out : def.in);
    case 'lazy':
      return inner(def.getter());
    case 'union':
      return inner(random.pick(def.options));
    case 'tuple':
      return def.items.map((item) => inner(item));
    case 'array':
      return values.some(() => inner(def.element));
    case 'record': {
      const keys = values.some(() => inner(def.keyType, `${field}.key`));
      return Object.fromEntries(keys.map((key) => [key, inner(def.valueType, `${field}.${key}`)]));
    }
    case 'object':
      return Object.fromEntries(
        Object.entries(def.shape)
          .map(([key, schema]) => [key, inner(schema, `${field}.${key}`)])
          .filter(([, value]) => value !== undefined),
      );
    case 'custom':
    case 'unknown':
    case 'any':
      return random.pick([
        null,
        random.bytes(8),
        values.text(field),
        { [values.text('')]: values.number('') },
      ]);
    default:
      throw new Error(`cannot generate ${field}, which has the zod type "${def.type}"`);
  }
}
