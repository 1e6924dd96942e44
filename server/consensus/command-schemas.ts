/**
 * The schema of each Raft command. `RaftNode.propose` validates every command with it, because a committed value that
 * makes the state machine throw would crash all servers. Each schema lists all its keys, and every string, list and map
 * has a size limit. Forgetting a command or a field here is a compile error.
 *
 * The parameters of RPC methods are built from the same schemas, so a caller gets its error there, with the name of the
 * field. Commands that the leader creates itself have generous limits, and their long texts are shortened, so that they
 * are never refused.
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
import { unixMsMax } from '../../proto/schema/limits.ts';
import { enrolledNode, enrollingHost, joinTokenDraft } from '../../proto/schema/rpc/enrollment.ts';
import { keyOperation } from '../../proto/schema/rpc/kv.ts';
import { sessionDraft } from '../../proto/schema/rpc/sessions.ts';
import { silenceDraft } from '../../proto/schema/rpc/silences.ts';
import type { Body, CommandBody, CommandKind } from '../fsm/command.ts';
import { fleetSelector } from '../fsm/fleet/state.ts';
import { count } from '../fsm/table.ts';
import { serverWarning } from '../fsm/tables/server-warnings.ts';
import { announcement, notifyRecord, recordKey } from '../notify/record-schemas.ts';

const flag = z.boolean();
const number = z.number();
/**
 * Schema of a list in a Raft command. The length limit is never reached in practice, because a command
 * exceeds its size limit long before.
 */
const list = <Item extends z.ZodType>(item: Item) => z.array(item).max(1_000_000);
/**
 * Schema of an event's `Evidence` field, which holds details such as the probes that showed a node's failure. The
 * leader combines it from the reports of several agents. An invalid value is replaced by null, so that a failure is
 * never refused because of these details.
 */
const evidence = boundedJson(1024 * 1024).catch(null);

const tokenFields = { accessorIds: enrolledNode.shape.accessorIds, datacenter: name };
const fleetName = { kind: z.enum(fleetKinds), name: boundedCheckId };
const fleetNode = z.object({
  address: name,
  meta: boundedTexts,
  checks: list(ownCheck.pick({ id: true, name: true, notes: true, type: true, definition: true })),
});
/** The size limit of a node, which the leader adds to the command so that all servers apply the same limit. */
const limit = z.object({ rowsMax: count, bytesMax: count }).optional();
const outage = { scope: text, failing: count, total: count };

/**
 * The commands that are not listed in `fields` below: `cron.ping`, which has two forms, and the ACL and catalog
 * commands, whose schemas are declared with their RPC methods.
 */
type Declared = z.infer<typeof aclCommand | typeof catalogCommand>['kind'] | 'cron.ping';

const fields: { [Kind in Exclude<CommandKind, Declared>]: ShapeOf<Omit<Body<Kind>, 'kind' | 'v'>> } = {
  'node.alive': { identity: agentIdentity, incarnation: count, evidence: evidence.optional() },
  'node.failed': {
    node: name,
    life: count,
    evidence,
    observedWallMs: unixMs.optional(),
    contactWallMs: unixMs.optional(),
  },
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
  'indexes.skip': {},
  'cursor.put': { name: cursorName, offset: count, pendingProblems: count.exactOptional() },
  'cursor.configure': { name: cursorName, warnAfterMs: z.number().positive().nullable() },
  'cursor.waits': { waits: list(z.object({ name: cursorName, after: count.nullable() })) },
  'cursor.remove': { name: cursorName },
  'leader.elected': { node: name, nodeId: name, term: count, leaderlessSinceWallMs: unixMs.optional() },
  'clock.step': { stepMs: z.int().min(-unixMsMax).max(unixMsMax) },
  'availability.gap': { ageMs: count },
  'server.ban': { id: name, banned: flag },
  'level.supported': { level: count },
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
  'enrollment.readmit': { host: enrollingHost, ...tokenFields },
  'enrollment.admit': { node: name },
  'joinToken.create': { token: joinTokenDraft },
  'joinToken.revoke': { id: name, withHosts: flag.optional() },
  'silence.put': { silence: silenceDraft },
  'silence.remove': { id: name },
  'notify.acknowledge': { incident: text, node: name, check: boundedCheckId, by: name },
  'notify.save': { put: list(notifyRecord), remove: list(recordKey), announcements: list(announcement) },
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
  'service.retire': { name },
  'fleet.put': {
    after: count,
    datacenter: name,
    put: list(
      z.object({
        ...fleetName,
        source: z.string().max(8 * 1024 * 1024),
        select: fleetSelector.exactOptional(),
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
        z.object({ name, seen: name, expectedWallMs: number }),
        z.object({ name, seen: name, output: text, lateUntilWallMs: number }),
      ]),
    ),
  },
  'restore.begin': { id: restoreId },
  // The snapshot's records are opaque bytes here, because `recordsIn` has already validated them with the schemas of
  // their tables.
  'restore.piece': { id: restoreId, number: count, records: boundedBytes(8 * 1024 * 1024) },
  'restore.finish': { id: restoreId, pieces: count },
};

const head = { kind: name, v: count };
const ping = z.object({
  ...head,
  secret: name,
  sender: name,
  sequence: count,
  runId: name,
  atWallMs: number,
  wasKept: z.boolean(),
});
const cronPing = z.union([
  ping.extend({ status: z.literal('started') }),
  ping.extend({
    status: z.enum(['passing', 'critical']),
    output: text,
    exitCode: count.optional(),
    expectedWallMs: number,
    clockShiftMs: number.optional(),
    revision: count,
  }),
]);

/** The schemas of all commands, by command kind. */
export const commandSchemas: ReadonlyMap<string, z.ZodType> = new Map<string, z.ZodType>([
  ...Object.entries(fields).map(([kind, shape]) => [kind, z.object({ ...head, ...shape })] as const),
  ...[...aclCommand.options, ...catalogCommand.options].map((each) => {
    const kind = each.shape.kind.value;
    return [kind, kind === 'catalog.register' ? (each as z.ZodObject).safeExtend({ limit }) : each] as const;
  }),
  ['cron.ping', cronPing],
]);

/**
 * Cache of the compiled schemas. Each is compiled on first use, because a server never proposes most kinds of command.
 */
const compiled = new Map<string, z.ZodType>();

/** Returns the command without unknown keys and with long texts shortened, or a BAD_REQUEST error that names the field. */
export function checkCommand(body: CommandBody): CommandBody | ExpectedError {
  const { kind } = body;
  if (!compiled.has(kind)) compiled.set(kind, z.compile(commandSchemas.get(kind)!));
  const { data, error } = compiled.get(kind)!.safeParse(body);
  // Return a `notify.save` command as it was given instead of the parsed copy. Parsing reorders keys, and the next
  // leader must be able to resend a notification with exactly the same bytes. This is safe because only the leader
  // itself creates this command.
  if (error === undefined) return kind === 'notify.save' ? body : (data as CommandBody);
  const { path, message } = error.issues[0]!;
  return new ExpectedError(
    'BAD_REQUEST',
    `invalid command ${kind}: ${path.join('.')}: ${message}`.slice(0, 1_000),
  );
}
