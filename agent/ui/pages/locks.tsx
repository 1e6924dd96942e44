/** The locks and the sessions that hold them. */
import { createTokenCommand } from '../../../proto/acl/refusal-advice.ts';
import type { ListedLock, LockPage } from '../../../proto/schema/lists.ts';
import { shownCheckId } from '../../../proto/wording/plain-words.ts';
import { deniesByDefault, isReadOnly, withParams } from '../data/api.ts';
import { useLive } from '../data/live.ts';
import { usePager } from '../parts/pager.tsx';
import { SearchBar, searchParams } from '../parts/search.tsx';
import { When } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { type Columns, Table } from '../parts/table.tsx';
import { nodeHref } from '../route.ts';

const pageRows = 100;
/**
 * Polling interval. It is short because acquiring or releasing a lock writes no event that would refresh the
 * page.
 */
const everyMs = 2_000;

const columns: Columns<ListedLock> = {
  Status: ({ Status: status }) => (
    <Status status={status === 'held' ? 'passing' : 'warning'} label={status} />
  ),
  Key: ({ Key }) => Key,
  Session: ({ Session, Status: status, DelaySeconds }) =>
    Session === null ? (
      `Ended; lock delay of ${DelaySeconds} s`
    ) : (
      <>
        {Session.Name} <div class="quiet">{Session.ID}</div>
        {status === 'restarting' && <div>Ends unless its agent is back soon</div>}
      </>
    ),
  Host: ({ Session }) => Session && <a href={nodeHref(Session.Node)}>{Session.Node}</a>,
  'Session since': ({ Session }) => Session && <When ms={Date.parse(Session.Created)} />,
  TTL: ({ Session }) => Session && (Session.TTL || 'none'),
  Checks: ({ Session }) => Session && (Session.Checks.map(shownCheckId).join(', ') || 'none'),
};

export function Locks() {
  return (
    <>
      <h1 tabIndex={-1}>Locks</h1>
      {isReadOnly.value ? <p>This read-only address does not show keys.</p> : <LockList />}
    </>
  );
}

function LockList() {
  const params = searchParams();
  const pager = usePager(pageRows, JSON.stringify(params));
  const found = useLive<LockPage>(withParams('/v1/lists/locks', { ...params, ...pager.page }), { everyMs });
  return (
    <>
      <SearchBar what="locks" statuses={['held', 'restarting', 'delayed']} />
      <p class="quiet" role="status">
        {found === undefined ? 'Loading …' : summaryOf(found)}
      </p>
      {found !== undefined && found.Rows.length > 0 && (
        <Table rows={found.Rows} keyOf={({ Key, Status: status }) => `${status} ${Key}`} columns={columns} />
      )}
      {pager.buttons(found?.Matching)}
    </>
  );
}

function summaryOf({ Matching, Total }: LockPage): string {
  if (Total > 0) return `${Matching.toLocaleString()} of ${Total.toLocaleString()}`;
  return deniesByDefault.value
    ? `No lock is held, or the token may not see it. This creates one that may: ${createTokenCommand} --viewer --allow 'key:read=*' --allow 'session:read=*'`
    : 'No lock is held.';
}
