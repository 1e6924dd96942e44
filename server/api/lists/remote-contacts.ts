/**
 * Finds out which server has last heard from each remote host of a list. The catalog does not have that,
 * because contact changes every few seconds. Any server can ask the others, so the list also works without a
 * leader.
 */
import type { ListedNode } from '../../../proto/schema/lists.ts';
import { isoTime } from '../../../proto/time/iso-time.ts';

/**
 * The answer of one server: for each host that it was asked about, the milliseconds since the last contact,
 * if it knows of one.
 */
export interface Contacts {
  readonly server: string;
  readonly agoMs: ReadonlyArray<number | undefined>;
}

/** Asks all servers about these hosts, and returns the answers that arrive in time. Never rejects. */
export type AskServers = (hosts: ReadonlyArray<{ node: string; nodeId: string }>) => Promise<Contacts[]>;

/**
 * Returns the rows with the newest contact of each remote host that is alive. `nowWallMs` is in Unix
 * milliseconds.
 */
export async function withContacts(
  rows: readonly ListedNode[],
  ask: AskServers,
  nowWallMs: number,
): Promise<readonly ListedNode[]> {
  const alive = rows.filter(({ Remote, State }) => Remote !== undefined && State === 'alive');
  if (alive.length === 0) return rows;
  const answers = await ask(alive.map(({ Name, Remote }) => ({ node: Name, nodeId: Remote!.ID })));
  const heard = new Map<ListedNode, { server: string; agoMs: number }>();
  for (const { server, agoMs: timesMs } of answers) {
    for (const [at, row] of alive.entries()) {
      const agoMs = timesMs[at] ?? Number.POSITIVE_INFINITY;
      if (agoMs < (heard.get(row)?.agoMs ?? Number.POSITIVE_INFINITY)) heard.set(row, { server, agoMs });
    }
  }
  return rows.map((row) => {
    const contact = heard.get(row);
    if (contact === undefined) return row;
    const LastContact = isoTime(nowWallMs - contact.agoMs);
    return { ...row, Remote: { ...row.Remote!, Server: contact.server, LastContact } };
  });
}
