/**
 * RPC methods with which the web page reads and changes one target or cron job. The writes reject with
 * INDEX_CHANGED if the definition belongs to a file, or is no longer the one in `seen`.
 */

import * as z from 'zod';
import { type ApiDefinitionSummary, editableNodeKind } from '../api/definitions.ts';
import type { SampleResult } from '../api/notify.ts';
import { appliedNotifyMax } from '../notify/applied.ts';
import { type AppliedChange, through } from './applied.ts';
import { call, type Nothing } from './wire.ts';

const name = z.string().max(512);
const by = z.string().max(256);
const seen = z.object({ name, revision: z.number().int().positive() });
const receiverSource = z.string().max(appliedNotifyMax.length);

export interface ShownDefinition {
  readonly summary: ApiDefinitionSummary;
  /** The JSON of the definition, whose secrets are hidden from an editor. */
  readonly source: string;
  /** Set if the applied status page has an entry for it. */
  readonly isPublished?: boolean;
  /** Set if only an operator may change it, and the caller is an editor: the reason. */
  readonly protection?: string;
  /** Set for a cron job whose secret the caller may see. */
  readonly job?: {
    readonly secret: string;
    readonly schedule: { readonly cron: string } | { readonly everyMs: number };
  };
}

interface SavedDefinition extends ShownDefinition {
  readonly warnings: readonly string[];
  /** What the change leaves without notifications. */
  readonly losses?: readonly string[];
}

export const definitionsRpc = {
  /** Lists all targets and cron jobs that the token may read, or only the one with this name. */
  'definition.list': call(z.object({ name })).returns<readonly ApiDefinitionSummary[]>(),
  'definition.read': call(z.object({ name })).returns<ShownDefinition>(),
  /** `seen` is null for a new definition. The `data` of a BAD_REQUEST can be `ApiFieldErrors`. */
  'definition.put': call(
    z.object({
      kind: editableNodeKind,
      source: z.string().max(1024 * 1024),
      seen: seen.nullable(),
      dryRun: z.boolean(),
      by,
      through,
    }),
  ).returns<SavedDefinition>(),
  'definition.remove': call(z.object({ seen, by })).returns<Nothing>(),
  'definition.pause': call(
    z.object({ name, enable: z.boolean(), by, reason: z.string().max(1_024).optional() }),
  ).returns<Nothing>(),
};

const heartbeat = z.object({ url: z.string().max(4_096), by });

/** The same for the applied receivers. No result has a secret. */
export const receiversRpc = {
  'receiver.list': call(z.object({ name })).returns<readonly ApiDefinitionSummary[]>(),
  'receiver.read': call(z.object({ name })).returns<ShownDefinition>(),
  'receiver.put': call(
    z.object({ source: receiverSource, seen: seen.nullable(), dryRun: z.boolean(), by }),
  ).returns<SavedDefinition>(),
  'receiver.remove': call(z.object({ seen, by })).returns<Nothing>(),
  /** As `fleet.remove`: removes receivers whether they belong to the page or to a file. */
  'receiver.removeNamed': call(
    z.object({ names: z.array(name).min(1).max(100), dryRun: z.boolean(), by }),
  ).returns<{ changes: readonly AppliedChange[]; warnings: readonly string[]; offset: number }>(),
  /** Sets the heartbeat of the web page. '' removes it. */
  'heartbeat.put': call(heartbeat).returns<Nothing>(),
  /** Makes the leader request a heartbeat URL once. A failure is a BAD_REQUEST. */
  'heartbeat.test': call(heartbeat).returns<Nothing>(),
  /** Sets the web page's values for messages. '' removes a value, and a missing one stays. */
  'notify.settings': call(
    z.object({
      pageUrl: z.string().max(512).optional(),
      timezone: z.string().max(128).optional(),
      by: by.optional(),
    }),
  ).returns<Nothing>(),
  /** Makes the leader send a sample to a receiver that need not be stored. */
  'receiver.test': call(z.object({ source: receiverSource, by })).returns<{
    results: readonly SampleResult[];
  }>(),
};
