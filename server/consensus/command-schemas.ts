/**
 * The schema of each Raft command. `RaftNode.propose` checks every command with it, because a committed value that makes the state
 * machine throw ends all servers. Each schema names all its keys, and each string, list and map has a limit. A command or a field that
 * is missing here does not compile.
 *
 * The parameters of RPC methods use the same parts, so a caller gets its error there, with the name of the field. What the leader makes
 * by itself has shortened texts and wide limits, so that it is never refused.
 */
import { z } from 'zod';
import { ExpectedError } from '../../proto/errors.ts';
import { tokenInput } from '../../proto/schema/acl.ts';
import {
  boundedBytes,
  boundedCheckId,
  boundedTexts,
  boundedName as name,
  type ShapeOf,
  shortenedText as text,
  unixMs,
} from '../../proto/schema/bounded.ts';
import { ownCheck, ownService } from '../../proto/schema/catalog.ts';
import {
  aclCommand,
  autopilotConfig,
  catalogCommand,
  cursorName,
  restoreId,
} from '../../proto/schema/command.ts';
import { fleetKinds } from '../../proto/schema/constants.ts';
import { boundedJson } from '../../proto/schema/evidence.ts';
import { agentIdentity, journalRecord } from '../../proto/schema/journal.ts';
import { enrolledNode, enrollingHost, joinTokenDraft } from '../../proto/schema/rpc/enrollment.ts';
import { keyOperation } from '../../proto/schema/rpc/kv.ts';
import { sessionDraft } from '../../proto/schema/rpc/sessions.ts';
import { silenceDraft } from '../../proto/schema/rpc/silences.ts';
import type { Body, CommandBody, CommandKind } from '../fsm/command.ts';
import { count } from '../fsm/table.ts';
import { serverWarning } from '../fsm/tables/server-warnings.ts';
import { notifyRecord, recordKey } from '../notify/record-schemas.ts';

const flag = z.boolean();
const number = z.number();
/** The size limit of a command is reached long before. */
const list = <Item extends z.ZodType>(item: Item) => z.array(item).max(1_000_000);
/** The leader combines what several agents have sent. A failure is written without its evidence, and never refused because of it. */
const evidence = boundedJson(1024 * 1024).catch(null);

const tokenFields = { accessorIds: enrolledNode.shape.accessorIds, datacenter: name };
const fleetName = { kind: z.enum(fleetKinds), name: boundedCheckId };
const fleetNode = z.object({
  address: name,
  meta: boundedTexts,
  checks: list(ownCheck.pick({ id: true, name: true, notes: true, type: true, definition: true })),
});
/** The leader adds the size limit of a node, so that all servers apply the same one. */
const limit = z.object({ rowsMax: count, bytesMax: count }).optional();
const outage = { scope: text, failing: count, total: count };

/** `cron.ping` has two forms, and the others are declared with their RPC method. */
type Declared = z.infer<typeof aclCommand | typeof catalogCommand>['kind'] | 'cron.ping';

const fields: { [Kind in Exclude<CommandKind, Declared>]: ShapeOf<Omit<Body<Kind>, 'kind' | 'v'>> } = {
  'node.alive': { identity: agentIdentity, incarnation: count, evidence: evidence.optional() },
  'node.failed': { node: name, life: count, evidence, observedWallMs: unixMs.optional() },
  'node.absence': {
    node: name,
    nodeId: name,
    state: z.enum(['failed', 'left']),
    goneWallMs: unixMs,
    returnedWallMs: unixMs,
    evidence,
  },
  'node.evidence': { node: name, life: count, evidence },
  'node.rateWarning': { node: name, output: text },
  'node.retire': { node: name, isLeaving: flag, evenIfAlive: flag.optional() },
  journal: { identity: agentIdentity, journalId: name, records: list(journalRecord), limit },
  sync: {
    identity: agentIdentity,
    journalId: name,
    revision: count,
    services: list(ownService),
    checks: list(ownCheck),
    limit,
  },
  'events.trim': { firstKept: count },
  'events.skip': { to: count, reason: text },
  'cursor.put': { name: cursorName, offset: count },
  'cursor.remove': { name: cursorName },
  'leader.elected': { node: name, nodeId: name, term: count, leaderlessSinceWallMs: unixMs.optional() },
  'server.ban': { id: name, banned: flag },
  'level.raise': { level: count },
  'autopilot.configure': { config: autopilotConfig, ifIndex: count.nullable() },
  'acl.login': { token: tokenInput, authMethod: text, methodIndex: count, jwtHash: name },
  'enrollment.init': {
    host: enrollingHost,
    caFingerprint: name,
    joinTokens: list(joinTokenDraft),
    ...tokenFields,
  },
  'enrollment.enroll': { host: enrollingHost, joinSecretHash: name, ...tokenFields },
  'enrollment.admit': { node: name },
  'joinToken.create': { token: joinTokenDraft },
  'joinToken.revoke': { id: name, withHosts: flag.optional() },
  'silence.put': { silence: silenceDraft },
  'silence.remove': { id: name },
  'notify.acknowledge': { incident: text, node: name, check: boundedCheckId, by: name },
  'notify.save': { put: list(notifyRecord), remove: list(recordKey) },
  'notify.linkKey': { key: name },
  'outage.begin': { ...outage, members: list(name), withinMs: number },
  'outage.end': outage,
  'warning.begin': {
    warning: z.object({
      kind: serverWarning.shape.kind,
      subject: text,
      node: name,
      output: text,
      receivers: list(text),
    }),
  },
  'warning.end': { offset: count },
  'warning.sent': { offset: count, name: text, sent: count },
  'session.create': { id: name, session: sessionDraft },
  'session.destroy': { id: name },
  'session.expire': { ids: list(name), appliedIndex: count },
  'kv.write': { operations: list(keyOperation), bytesMax: number },
  'problems.expire': {},
  'fleet.put': {
    after: count,
    datacenter: name,
    put: list(
      z.object({
        ...fleetName,
        source: z.string().max(8 * 1024 * 1024),
        node: fleetNode.exactOptional(),
        schedule: z.object({ secret: name }).exactOptional(),
      }),
    ),
    remove: list(z.object(fleetName)),
    event: z.object({ Output: text, Evidence: evidence }),
  },
  'fleet.maintenance': { node: name, enable: flag, reason: text },
  'targets.assign': { moves: list(z.tuple([name, list(name)])) },
  'targets.status': {
    updates: list(
      z.object({
        target: name,
        revision: count,
        check: boundedCheckId,
        status: name,
        output: text,
        evidence,
      }),
    ),
  },
  'cron.deadlines': {
    jobs: list(
      z.union([
        z.object({ name, dueWallMs: z.null(), firstDueWallMs: number }),
        z.object({ name, dueWallMs: number, output: text }),
      ]),
    ),
  },
  'restore.begin': { id: restoreId },
  // `recordsIn` has checked the records with the schemas of their tables.
  'restore.piece': { id: restoreId, number: count, records: boundedBytes(8 * 1024 * 1024) },
  'restore.finish': { id: restoreId, pieces: count },
};

const head = { kind: name, v: count };
const ping = z.object({ ...head, secret: name });
const cronPing = z.union([
  ping.extend({ status: z.literal('started'), graceMs: number }),
  ping.extend({ status: z.enum(['passing', 'critical']), output: text, dueWallMs: number }),
]);

/** By command kind. */
export const commandSchemas: ReadonlyMap<string, z.ZodType> = new Map<string, z.ZodType>([
  ...Object.entries(fields).map(([kind, shape]) => [kind, z.object({ ...head, ...shape })] as const),
  ...[...aclCommand.options, ...catalogCommand.options].map((each) => {
    const kind = each.shape.kind.value;
    return [kind, kind === 'catalog.register' ? (each as z.ZodObject).safeExtend({ limit }) : each] as const;
  }),
  ['cron.ping', cronPing],
]);

/** Compiled at the first use, because most servers never propose most kinds. */
const compiled = new Map<string, z.ZodType>();

/** Returns the command without unknown keys and with long texts shortened, or a BAD_REQUEST error that names the field. */
export function checkCommand(body: CommandBody): CommandBody | ExpectedError {
  const { kind } = body;
  if (!compiled.has(kind)) compiled.set(kind, z.compile(commandSchemas.get(kind)!));
  const { data, error } = compiled.get(kind)!.safeParse(body);
  // Parsing reorders keys, and the next leader must repeat a notification with the same bytes. No caller writes these records.
  if (error === undefined) return kind === 'notify.save' ? body : (data as CommandBody);
  const { path, message } = error.issues[0]!;
  return new ExpectedError(
    'BAD_REQUEST',
    `invalid command ${kind}: ${path.join('.')}: ${message}`.slice(0, 1_000),
  );
}
