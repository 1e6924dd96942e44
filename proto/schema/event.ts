/** The schemas of events, which are built from `event-fields.ts`, and of the other records of an event stream. */
import * as z from 'zod';
import {
  absenceEvidenceFields,
  type Field,
  type FieldTable,
  type HealthEvent,
  healthEventFields,
  problemEvidenceFields,
  type TypeName,
  type ValueOf,
} from './event-fields.ts';
import { failureEvidence } from './failure.ts';

export type {
  Affected,
  EventCause,
  EventDraft,
  EventKind,
  HealthEvent,
  ProblemEvidence,
  Scope,
} from './event-fields.ts';

const count = z.number().int().nonnegative();

const namedSchemas: { readonly [Name in TypeName]: () => z.ZodType<ValueOf<Name>> } = {
  string: () => z.string(),
  timestamp: () => z.string().regex(/^$|^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/),
  number: () => z.number(),
  count: () => count,
  offset: () => z.number().int().positive(),
  version: () => z.literal(1),
  bool: () => z.boolean(),
  strings: () => z.array(z.string()),
  sharedStrings: () => z.array(z.string()),
  texts: () => z.record(z.string(), z.string()),
  // Any JSON. The union names the shapes that subscribers use most, so that the published schemas describe them.
  evidence: () =>
    z.union([
      failureEvidence.meta({ id: 'FailureEvidence', description: 'With `node.failed` and `node.evidence`.' }),
      absenceEvidence.meta({
        id: 'AbsenceEvidence',
        description: 'With `node.recovered` and `node.joined`.',
      }),
      objectOf(problemEvidenceFields).meta({
        id: 'ProblemEvidence',
        description: 'With the `problem.*` and `alert.*` events.',
      }),
      z.json(),
    ]),
};

type SchemaOf<Of extends Field> = Of extends { isOptional: true }
  ? z.ZodExactOptional<z.ZodType<ValueOf<Of['type']>, ValueOf<Of['type']>>>
  : z.ZodType<ValueOf<Of['type']>, ValueOf<Of['type']>>;
type ShapeOf<Table extends FieldTable> = { -readonly [Key in keyof Table]: SchemaOf<Table[Key]> };

function objectOf<Table extends FieldTable>(table: Table): z.ZodObject<ShapeOf<Table>, z.core.$strict> {
  const shape = Object.entries(table).map(([key, { type, isOptional, description }]) => {
    const schema = schemaOf(type);
    return [key, (isOptional ? schema.optional() : schema).describe(description)];
  });
  return z.strictObject(Object.fromEntries(shape) as ShapeOf<Table>);
}

function schemaOf(type: Field['type']): z.ZodType {
  if (typeof type === 'string') return namedSchemas[type]();
  if ('oneOf' in type) return z.enum(type.oneOf);
  return 'listOf' in type ? z.array(objectOf(type.listOf)) : objectOf(type.mapOf);
}

export const absenceEvidence = objectOf(absenceEvidenceFields);
export const healthEvent = objectOf(healthEventFields);

export const gapMessage = z.strictObject({
  Gap: z
    .strictObject({
      From: count.describe('First offset that is missing.'),
      To: count.describe(
        'Last offset that is missing. The stream continues after this offset. It is lower than `From` if the servers do not have the offset that you asked for, as after the restore of their disks.',
      ),
      Reason: z.string().describe('Why these events are missing.'),
    })
    .describe(
      'A range of offsets for which the stream cannot deliver events, for example because they were deleted as too old.',
    ),
});
export const positionMessage = z.strictObject({
  Position: count.describe(
    'The offset that the stream has reached: every event up to it was sent, or did not match the filter. The agent sends this record regularly, so that the client sees that the connection works.',
  ),
  Takeover: z
    .literal(true)
    .exactOptional()
    .describe(
      'Only with the parameter `open`: this stream has just become the active subscriber of its cursor, for the first time or again.',
    ),
});
export const errorMessage = z.strictObject({
  Error: z
    .strictObject({
      Code: z.string().describe('Error code, such as NO_LEADER.'),
      Message: z.string().describe('Text of the error.'),
    })
    .describe('The error that has ended the stream. No record follows it.'),
});

/**
 * A message in an event stream that is not an event: a gap in the log, the offset that the stream has
 * reached, or an error.
 */
export type StreamMessage = z.infer<typeof gapMessage | typeof positionMessage | typeof errorMessage>;

/** Any message in an event stream. Only events have an `Offset`, which tells them from the other messages. */
export const streamRecord = z.union([
  healthEvent.meta({ id: 'event' }),
  gapMessage.meta({ id: 'gap' }),
  positionMessage.meta({ id: 'position' }),
  errorMessage.meta({ id: 'error' }),
]);
export type StreamRecord = HealthEvent | StreamMessage;
