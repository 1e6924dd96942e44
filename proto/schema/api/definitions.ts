/** Schemas of the routes with which the web page reads and changes one target, cron job or receiver. */
import * as z from 'zod';
import { count, text } from './fields.ts';
import type { JsonOf } from './operation.ts';

export const editableNodeKind = z.enum(['targets', 'cron_jobs']);
export type EditableNodeKind = z.infer<typeof editableNodeKind>;
const editableKind = z.enum([...editableNodeKind.options, 'receivers']);
export type EditableKind = z.infer<typeof editableKind>;

const entry = z
  .record(z.string(), z.unknown())
  .describe('As an entry of a file for `rollcall apply`. `(hidden)` stands for a stored secret.');

export const definitionInput = z.strictObject({ Kind: editableKind, Definition: entry });

export const definitionSummary = z.object({
  Kind: editableKind,
  Name: text,
  Owner: z.enum(['file', 'page']).describe('Only `rollcall apply` changes the definitions of a file.'),
  Revision: count.describe('The value for `cas`.'),
  Paused: z.boolean().describe('Whether it is in maintenance mode without a time limit.'),
  Restricted: z.boolean().describe('Whether its checks run with the limits of an editor.'),
  ChangedBy: text.describe("Its last author, or ''."),
  ChangedAt: text.describe("When it was last changed, or ''."),
});
export type ApiDefinitionSummary = JsonOf<typeof definitionSummary>;

export const definition = definitionSummary.extend({
  Definition: entry,
  YAML: text.describe('A file for `rollcall apply` with this definition.'),
  PingPath: text.describe("The secret path to which a cron job reports, or '' if the token may not see it."),
  Crontab: text.describe("A line for a crontab that reports to that path, or ''."),
  Protected: text.optional().describe('For an editor: why only an operator can change it, if that is so.'),
  Published: z
    .boolean()
    .describe('Whether the applied status page, or that in the files of this agent, has an entry for it.'),
});
export type ApiDefinition = JsonOf<typeof definition>;

export const savedDefinition = definition.extend({
  Warnings: z.array(text),
  Losses: z
    .array(text)
    .describe(
      'What to confirm first, such as failures that reach nobody, or an address that is checked twice.',
    ),
});
export type ApiSavedDefinition = JsonOf<typeof savedDefinition>;

/** The body of status 400 for an invalid definition. An empty `Path` stands for the whole definition. */
export interface ApiFieldErrors {
  readonly Errors: ReadonlyArray<{ readonly Path: ReadonlyArray<string | number>; readonly Message: string }>;
}
