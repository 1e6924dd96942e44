/** Schemas of the routes in `session.ts`. */
import * as z from 'zod';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { SessionDraft } from '../../../../proto/rpc/rpc.ts';
import { count, text } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import { formatDuration, parseDuration } from '../../../../proto/time/duration.ts';
import { decodeJsonBody } from '../body.ts';
import { error500 } from '../consul-errors.ts';
import { decodeBody } from '../decode-body.ts';
import type { ApiRequest } from '../request.ts';

const ttlMsMin = 10_000;
const ttlMsMax = 24 * 3_600_000;

/** Largest accepted `LockDelay`. Go clients read the value into a signed 64-bit integer. */
const lockDelayNsMax = 9e18;

const name = text.max(512);
const ids = z.array(name).max(32).optional();

export const sessionInput = z.object({
  name: name.optional(),
  node: name.optional().describe('Default: the node of this agent.'),
  lock_delay: z
    .union([text, z.number().max(lockDelayNsMax)])
    .optional()
    .describe(
      'How long nobody can acquire its keys after its end, at most 60 s. Default: `15s`. A number below 1000 is in seconds, others in nanoseconds.',
    ),
  behavior: text
    .optional()
    .describe('What happens to its keys when it ends: `release` (default) or `delete`.'),
  ttl: text
    .max(64)
    .optional()
    .describe(
      'From `10s` to `24h`. The session ends twice this time after its last renewal. Default: never.',
    ),
  node_checks: ids.describe(
    'It ends when one of these checks is critical. Default: `serfHealth`, unless `checks` is an empty list.',
  ),
  service_checks: z
    .array(z.object({ id: name }))
    .max(64)
    .optional()
    .describe('Further checks of its node.'),
  checks: ids.describe('Further checks, as older clients name them.'),
});

export const session = z.object({
  ID: text,
  Name: text,
  Node: text,
  LockDelay: z.number().describe('Nanoseconds.'),
  Behavior: z.enum(['release', 'delete']),
  TTL: text,
  NodeChecks: z.array(text),
  ServiceChecks: z.array(z.object({ ID: text, Namespace: text })).nullable(),
  CreateIndex: count,
  ModifyIndex: count,
});
export type SessionJson = JsonOf<typeof session>;

export const createdSession = z.object({ ID: text });

/** Parses the body of `/v1/session/create`. Throws BAD_REQUEST with Consul's status and message. */
export function parseSession({ body }: ApiRequest, ownNode: string): SessionDraft {
  const given = body.length === 0 ? {} : decodeJsonBody(body);
  const input = decodeBody(sessionInput, given, { unknownKeys: 'ignored' });
  const { ttl = '', checks } = input;
  const behavior = input.behavior || 'release';
  if (behavior !== 'release' && behavior !== 'delete')
    throw error500(`Invalid Behavior setting '${behavior}'`);
  // An empty or null list of checks turns off the default `serfHealth` check. Patroni sends an empty list, so
  // that only the TTL frees its lock.
  const hasNoChecks = Object.entries(given).some(
    ([key, list]) => /^(?:node_?)?checks$/i.test(key) && (list === null || (list as string[]).length === 0),
  );
  const nodeChecks = input.node_checks ?? (hasNoChecks ? [] : [serfHealth]);
  return {
    name: input.name ?? '',
    node: input.node || ownNode,
    lockDelayNs: lockDelayNs(input.lock_delay ?? '15s'),
    behavior,
    // Consul's clients parse the TTL of a session, and Go does not know days.
    ttl: ttl.includes('d') ? formatDuration(ttlMs(ttl)) : ttl,
    ttlMs: ttl === '' ? 0 : ttlMs(ttl),
    nodeChecks: [...new Set([...nodeChecks, ...(checks ?? [])])],
    serviceChecks: (input.service_checks ?? []).map(({ id }) => id),
  };
}

function lockDelayNs(given: string | number): number {
  if (typeof given === 'number') return Math.max(0, Math.round(given < 1_000 ? given * 1e9 : given));
  const parsed = parseDuration(given);
  if (!parsed.ok)
    throw new ExpectedError('BAD_REQUEST', `Request decode failed: LockDelay: ${parsed.message}`);
  return Math.max(0, Math.round(parsed.ms * 1e6));
}

function ttlMs(ttl: string): number {
  const parsed = parseDuration(ttl);
  if (!parsed.ok) throw error500(`Session TTL '${ttl}' invalid: ${parsed.message}`);
  if (parsed.ms === 0 || (parsed.ms >= ttlMsMin && parsed.ms <= ttlMsMax)) return parsed.ms;
  throw error500(`Invalid Session TTL '${Math.round(parsed.ms * 1e6)}', must be between [10s=24h0m0s]`);
}
