/** Sessions hold locks on keys. They end with their node, one of their checks, or their TTL. */
import { z } from 'zod';
import { readWire } from './read.ts';
import { call, type Nothing } from './wire.ts';

const index = z.int().nonnegative();
const checkIds = z.array(z.string().max(512)).max(64).readonly();

export const sessionDraft = z.object({
  name: z.string().max(512),
  node: z.string().max(512),
  lockDelayNs: z.number().nonnegative(),
  /** What happens to its keys when it ends. */
  behavior: z.enum(['release', 'delete']),
  /** As the client has written it, or ''. */
  ttl: z.string().max(64),
  /** It ends twice this time after its last renewal, as in Consul; 0: never. */
  ttlMs: z.number().nonnegative(),
  /** Both are ids of checks of its node. They are apart only because clients read them back. */
  nodeChecks: checkIds,
  serviceChecks: checkIds,
});
export type SessionDraft = Readonly<z.infer<typeof sessionDraft>>;

export const sessionRow = sessionDraft.extend({
  id: z.string().min(1),
  /** Leader's clock, Unix milliseconds. */
  createdWallMs: z.number(),
  createIndex: index,
});
export type SessionRow = Readonly<z.infer<typeof sessionRow>>;

/** `name` is the id of a session or the name of a node. */
const sessionQuery = z.object({ of: z.enum(['id', 'node', 'all']), name: z.string().max(512) });
export type SessionQuery = Readonly<z.infer<typeof sessionQuery>>;

/** The rows are sorted by id. */
const read = readWire<SessionQuery, readonly SessionRow[]>(sessionQuery);
const byId = z.object({ id: z.string().max(64) });

export const sessionRpc = {
  'session.query': read.query,
  'session.indexes': read.indexes,
  'session.versions': read.versions,
  /** Rejects with BAD_REQUEST if its node or a check is missing or critical. */
  'session.create': call(sessionDraft).returns<{ id: string }>(),
  /** Null if it has ended. */
  'session.renew': call(byId).returns<{ session: SessionRow | null }>(),
  /** An unknown id is no error. */
  'session.destroy': call(byId).returns<Nothing>(),
};
