/**
 * RPC methods for sessions, which hold locks on keys. A session ends when its node or one of its checks
 * fails, or when its TTL expires.
 */
import * as z from 'zod';
import { readWire } from './read.ts';
import { call, type Nothing } from './wire.ts';

const index = z.int().nonnegative();
const checkIds = z.array(z.string().max(512)).max(64).readonly();

export const sessionDraft = z.object({
  name: z.string().max(512),
  node: z.string().max(512),
  lockDelayNs: z.number().nonnegative(),
  /** What happens to the keys that the session holds when the session ends. */
  behavior: z.enum(['release', 'delete']),
  /** The TTL as the API client wrote it, such as `15s`, or '' if there is none. */
  ttl: z.string().max(64),
  /**
   * The TTL in milliseconds, or 0 for none. As in Consul, the session ends when twice the TTL has passed
   * since its last renewal.
   */
  ttlMs: z.number().nonnegative(),
  /**
   * IDs of the checks on the session's node that the session depends on. `nodeChecks` and `serviceChecks`
   * have the same effect. They are stored separately only because API clients expect to read back what they
   * wrote.
   */
  nodeChecks: checkIds,
  serviceChecks: checkIds,
});
export type SessionDraft = Readonly<z.infer<typeof sessionDraft>>;

export const sessionRow = sessionDraft.extend({
  id: z.string().min(1),
  /** When the session was created, in Unix milliseconds on the leader's clock. */
  createdWallMs: z.number(),
  createIndex: index,
});
export type SessionRow = Readonly<z.infer<typeof sessionRow>>;

/**
 * A query for one session, the sessions of a node, or all sessions. `name` is the session ID or the node
 * name.
 */
const sessionQuery = z.object({ of: z.enum(['id', 'node', 'all']), name: z.string().max(512) });
export type SessionQuery = Readonly<z.infer<typeof sessionQuery>>;

/** The read methods for sessions. Their rows are sorted by session ID. */
const read = readWire<SessionQuery, readonly SessionRow[]>(sessionQuery);
const byId = z.object({ id: z.string().max(64) });

export const sessionRpc = {
  'session.query': read.query,
  'session.indexes': read.indexes,
  'session.versions': read.versions,
  /** Creates a session. Rejects with BAD_REQUEST if its node or one of its checks is missing or critical. */
  'session.create': call(sessionDraft).returns<{ id: string }>(),
  /** Renews the TTL of a session and returns the session, or null if it has already ended. */
  'session.renew': call(byId).returns<{ session: SessionRow | null }>(),
  /** Ends a session. An unknown ID is not an error. */
  'session.destroy': call(byId).returns<Nothing>(),
};
