/** Lists the keys that are locked by a session or are in their lock delay. */
import type { Access } from '../../../proto/acl/access.ts';
import { compileSearch } from '../../../proto/filter/word-search.ts';
import type { LockQuery, SessionRow } from '../../../proto/rpc/rpc.ts';
import { forEachSliced, sortSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { ListedLock, LockPage } from '../../../proto/schema/lists.ts';
import type { KvState } from '../../state/fsm/kv/state.ts';

/** Length to which keys are cut in the list, because a key may be up to 512 KiB long. */
const keyLengthMax = 512;
const statusOrder: ReadonlyArray<ListedLock['Status']> = ['delayed', 'restarting', 'held'];

interface Item {
  readonly key: string;
  readonly status: ListedLock['Status'];
  readonly session?: SessionRow;
  readonly delayMs: number;
}

/**
 * Returns one page of the locks, with those that need attention (`delayed`, `restarting`) first. Throws
 * BAD_REQUEST for an invalid search.
 */
export function* listLocks(state: KvState, access: Access, query: LockQuery): Work<LockPage> {
  const matches = compileSearch(query.text);
  const found: Item[] = [];
  let total = 0;
  const add = (item: Item) => {
    const { key, status, session } = item;
    if (!access.allows('key:read', key)) return;
    total += 1;
    const texts = session === undefined ? [key] : [key, session.name, session.id, session.node];
    if (['', status].includes(query.status) && matches(texts)) found.push(item);
  };
  yield* forEachSliced([...state.lockDelays], ([key, { durationMs }]) =>
    add({ key, status: 'delayed', delayMs: durationMs }),
  );
  yield* forEachSliced([...state.keys.holders()], (id) => {
    // Skip a session that has ended while this generator was paused.
    const session = state.sessions.get(id);
    if (session === undefined || !access.allows('session:read', session.node)) return;
    const status = state.restarts.has(session.node) ? 'restarting' : 'held';
    for (const { key } of state.keys.heldBy(id)) add({ key, status, session, delayMs: 0 });
  });
  const sorted = yield* sortSliced(
    found,
    (a, b) => statusOrder.indexOf(a.status) - statusOrder.indexOf(b.status) || (a.key < b.key ? -1 : 1),
  );
  const page = sorted.slice(query.offset, query.offset + query.limit);
  return { Total: total, Matching: found.length, Rows: page.map(rowOf) };
}

function rowOf({ key, status, session, delayMs }: Item): ListedLock {
  return {
    Key: key.length > keyLengthMax ? `${key.slice(0, keyLengthMax)}…` : key,
    Status: status,
    DelaySeconds: delayMs / 1_000,
    Session:
      session === undefined
        ? null
        : {
            ID: session.id,
            Name: session.name,
            Node: session.node,
            Created: new Date(session.createdWallMs).toISOString(),
            TTL: session.ttlMs === 0 ? '' : session.ttl,
            Checks: [...session.nodeChecks, ...session.serviceChecks],
          },
  };
}
