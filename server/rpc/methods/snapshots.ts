/** Saves and restores snapshots for operators. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import { decode, encode } from '../../../proto/codec.ts';
import { ExpectedError, errorCodes } from '../../../proto/errors.ts';
import type { ParamsOf, RpcStreams } from '../../../proto/rpc.ts';
import { aclPolicy, aclToken } from '../../../proto/schema/acl.ts';
import { checkRow, nodeRow, serviceRow } from '../../../proto/schema/catalog.ts';
import { autopilotConfig, type CommandBody, cursorName } from '../../../proto/schema/command.ts';
import { silence } from '../../../proto/schema/notify/silence.ts';
import { snapshotRpc } from '../../../proto/schema/rpc/snapshots.ts';
import { snapshotBytes } from '../../../proto/store/snapshot-file.ts';
import type { StoredResult } from '../../fsm/idempotency.ts';
import { encodeState, stateFormat } from '../../fsm/snapshot.ts';
import type { NodeExit, StateRecord } from '../../fsm/state.ts';
import { laneKinds } from '../../notify/incidents/lane.ts';
import type { SavedIncident } from '../../notify/records.ts';
import type { Acknowledgement } from '../../notify/suppression/acknowledgements.ts';
import { defineMethods, type MethodRequest } from '../method.ts';

type Save = RpcStreams['snapshot.save'];

export const snapshotMethods = defineMethods(snapshotRpc, {
  'snapshot.save': {
    access: 'acl:write',
    runsOn: ({ stale }) => (stale ? 'any' : 'leader'),
    readBarrier: 'consistent',
    handle: (_, request, signal) => save(request, signal),
  },
  'snapshot.restore': {
    access: 'acl:write',
    runsOn: 'leader',
    idempotency: 'idempotent',
    handle: async (params, { consensus }) => {
      await consensus.raftNode.propose(commandOf(params));
      return {};
    },
  },
});

/**
 * Sends the metadata, then the bytes. The state is encoded twice, because an archive begins with its size. Other work runs
 * between two pieces.
 */
async function* save(
  { context, consensus }: MethodRequest,
  signal: AbortSignal,
): AsyncGenerator<Save['item'], void, undefined> {
  const { raftNode, snapshotter } = consensus;
  const { header, view } = snapshotter.capture();
  const records = view.records.filter(([kind]) => !ofThisCluster.has(kind));
  const bytes = () => snapshotBytes(header, encodeState({ ...view, records }));
  const hash = createHash('sha256');
  let size = 0;
  for await (const part of bytes()) {
    hash.update(part);
    size += part.length;
    if (signal.aborted) return;
    await new Promise<void>((resolve) => context.clock.after(0, resolve));
  }
  yield {
    meta: header.meta,
    size,
    sha256: hash.digest('hex'),
    index: Math.max(1, view.index),
    offset: view.events.last,
    logId: view.events.logId,
    knownLeader: raftNode.softState.leader !== null,
    lastContactMs: Math.round(raftNode.lastContactMs),
  };
  for await (const part of bytes()) yield { bytes: part };
}

function commandOf(params: ParamsOf<'snapshot.restore'>): CommandBody {
  const { id } = params;
  switch (params.step) {
    case 'begin':
      return { kind: 'restore.begin', v: 1, id };
    case 'piece': {
      const records = encode(recordsIn(params.number, params.records));
      return { kind: 'restore.piece', v: 1, id, number: params.number, records };
    }
    case 'finish':
      return { kind: 'restore.finish', v: 1, id, pieces: params.pieces };
  }
}

/** Record kinds that belong to the cluster and are not restored. */
const ofThisCluster: ReadonlySet<StateRecord[0]> = new Set([
  'index',
  'serviceName',
  'restoring',
  'staged',
  'restored',
  'banned',
  'outage',
]);

const count = z.number().int().nonnegative();
const head = z.object({
  format: z.literal(stateFormat),
  index: count,
  term: count,
  electedTerm: count,
  level: count,
  elapsedMs: count,
  events: z.object({ logId: z.string(), first: count, last: count, timeMs: z.number() }),
});
const nodeExit = z.object({
  life: count,
  offset: count,
  elapsedMs: count,
  endedMs: z.array(z.number()),
}) satisfies z.ZodType<NodeExit>;
const storedResult = z.object({
  idempotencyKey: z.object({ client: z.string(), key: z.string() }),
  elapsedMs: count,
  result: z.object({
    index: count,
    offset: count,
    error: z.object({ code: z.enum(errorCodes), message: z.string() }).nullable(),
    revision: count,
    repairs: count,
  }),
}) satisfies z.ZodType<StoredResult>;

const storedAutopilotConfig = z.object({ config: autopilotConfig, createIndex: count, modifyIndex: count });
const acknowledgement = z.object({
  incident: z.string(),
  node: z.string(),
  check: z.string(),
  by: z.string(),
  atMs: z.number(),
  offset: count,
}) satisfies z.ZodType<Acknowledgement>;

const severity = z.enum(['critical', 'warning']);
const savedIncident = z.object({
  id: z.string(),
  receiver: z.string(),
  lane: z.string(),
  kind: z.enum(laneKinds).optional(),
  scope: z.string().optional(),
  hasEnded: z.boolean().optional(),
  number: count,
  notifiedMs: z.number(),
  members: z.array(
    z.object({
      alert: z.object({
        node: z.string(),
        service: z.string(),
        check: z.string(),
        name: z.string(),
        status: z.string(),
        output: z.string(),
        sinceMs: z.number(),
        resolvedMs: z.number().nullable(),
        labels: z.record(z.string(), z.string()),
        offset: count,
      }),
      severity,
    }),
  ),
}) satisfies z.ZodType<SavedIncident>;

/** Schema of each record kind. */
const shapes: { readonly [Kind in StateRecord[0]]: z.ZodType } = {
  head: z.tuple([z.unknown(), head]),
  node: z.tuple([z.unknown(), nodeRow]).rest(count),
  service: z.tuple([z.unknown(), serviceRow]),
  check: z.tuple([z.unknown(), checkRow]),
  index: z.array(z.unknown()),
  serviceName: z.array(z.unknown()),
  server: z.tuple([z.unknown(), z.string(), z.object({ address: z.string(), voter: z.boolean() })]),
  ending: z.tuple([z.unknown(), z.string(), nodeExit]),
  cursor: z.tuple([z.unknown(), cursorName, count]),
  result: z.tuple([z.unknown(), storedResult]),
  restoring: z.array(z.unknown()),
  staged: z.array(z.unknown()),
  restored: z.array(z.unknown()),
  banned: z.array(z.unknown()),
  autopilot: z.tuple([z.unknown(), storedAutopilotConfig]),
  silence: z.tuple([z.unknown(), silence]),
  acknowledged: z.tuple([z.unknown(), acknowledgement]),
  outage: z.array(z.unknown()),
  linkKey: z.tuple([z.unknown(), z.string()]),
  notify: z.union([
    z.tuple([z.unknown(), z.string().startsWith('incident/'), savedIncident]),
    z.tuple([z.unknown(), z.string().regex(/^(?!incident\/)/), z.unknown()]),
  ]),
  acl: z.tuple([z.unknown(), z.object({ bootstrapIndex: count, index: count })]),
  aclPolicy: z.tuple([z.unknown(), aclPolicy]),
  aclToken: z.tuple([z.unknown(), aclToken]),
};

/**
 * Validates records before they enter the Raft log, because every server must be able to apply them. Omits records that are not
 * restored. Throws BAD_REQUEST.
 */
function recordsIn(number: number, bytes: Uint8Array): StateRecord[] {
  const records = decode(bytes);
  if (!Array.isArray(records)) throw unreadable(number, 'expected a list of records');
  for (const [at, record] of records.entries()) {
    const kind: unknown = Array.isArray(record) ? record[0] : undefined;
    if ((kind === 'head') !== (number === 1 && at === 0))
      throw unreadable(number, 'the header must be the first record');
    const shape =
      typeof kind === 'string' && Object.hasOwn(shapes, kind) ? shapes[kind as StateRecord[0]] : undefined;
    if (shape === undefined) throw unreadable(number, `unknown record kind ${JSON.stringify(kind)}`);
    const parsed = shape.safeParse(record);
    if (!parsed.success) throw unreadable(number, z.prettifyError(parsed.error).slice(0, 300));
  }
  return (records as StateRecord[]).filter(([kind]) => !ofThisCluster.has(kind));
}

function unreadable(number: number, what: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', `piece ${number} of the snapshot cannot be restored: ${what}`);
}
