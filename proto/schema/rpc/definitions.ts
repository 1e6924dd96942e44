/**
 * RPC methods with which the web page reads and changes one target or cron job. The writes need command level
 * 3. They reject with INDEX_CHANGED if the definition belongs to a file, or is no longer the one in `seen`.
 */

import { z } from 'zod';
import { type ApiDefinitionSummary, editableKind } from '../api/definitions.ts';
import { call, type Nothing } from './wire.ts';

const name = z.string().max(512);
const by = z.string().max(256);
const seen = z.object({ name, revision: z.number().int().positive() });

export interface ShownDefinition {
  readonly summary: ApiDefinitionSummary;
  /** The JSON of the definition, whose secrets are hidden from an editor. */
  readonly source: string;
  /** Set if the applied status page has an entry for it. */
  readonly isPublished?: boolean;
  /** Set for a cron job whose secret the caller may see. */
  readonly job?: {
    readonly secret: string;
    readonly schedule: { readonly cron: string } | { readonly everyMs: number };
  };
}

export const definitionsRpc = {
  /** Lists all targets and cron jobs that the token may read, or only the one with this name. */
  'definition.list': call(z.object({ name })).returns<readonly ApiDefinitionSummary[]>(),
  'definition.read': call(z.object({ name })).returns<ShownDefinition>(),
  /** `seen` is null for a new definition. The `data` of a BAD_REQUEST can be `ApiFieldErrors`. */
  'definition.put': call(
    z.object({
      kind: editableKind,
      source: z.string().max(1024 * 1024),
      seen: seen.nullable(),
      dryRun: z.boolean(),
      by,
    }),
  ).returns<ShownDefinition & { warnings: readonly string[] }>(),
  'definition.remove': call(z.object({ seen, by })).returns<Nothing>(),
  'definition.pause': call(z.object({ name, enable: z.boolean(), by })).returns<Nothing>(),
};
