/** Shows how a remote host is connected to the servers, and what belongs to a site. */
import type { ListedNode, ListPage, RemoteHost } from '../../../proto/schema/lists.ts';
import { countText } from '../../api/text/problems.ts';
import { type Params, withParams } from '../data/api.ts';
import { useList } from '../data/lists.ts';
import { useLive } from '../data/live.ts';
import { nodeHref } from '../route.ts';
import { kindLists } from '../text/names.ts';
import { NodeTable } from './node-tables.tsx';
import { usePager } from './pager.tsx';
import { When } from './since.tsx';
import { Status } from './status.tsx';
import { Table } from './table.tsx';

const rowsPerPage = 50;

function useRemoteHosts(params: Params): ListPage<ListedNode> | undefined {
  return useLive(withParams('/v1/lists/nodes', { ...params, contacts: true }));
}

export function RemoteConnection({ host }: { host: string }) {
  const remote = useRemoteHosts({ node: host })?.Rows[0]?.Remote;
  if (remote === undefined) return null;
  return (
    <p>
      This host runs a remote agent
      {remote.Site !== '' && (
        <>
          {' '}
          in the site <a href={nodeHref(remote.Site)}>{remote.Site}</a>
        </>
      )}
      . Last contact: <Contact remote={remote} />.
    </p>
  );
}

export function SiteHosts({ site }: { site: string }) {
  const pager = usePager(rowsPerPage);
  const page = useRemoteHosts({ site, kind: 'host', ...pager.page });
  if (page === undefined) return null;
  return (
    <section>
      <h2>{countText(page.Total, 'host')} in this site</h2>
      <Table
        rows={page.Rows}
        keyOf={({ Name }) => Name}
        columns={{
          Status: (host) => <Status status={host.Status} />,
          Host: ({ Name }) => <a href={nodeHref(Name)}>{Name}</a>,
          'Last contact': ({ Remote }) => Remote && <Contact remote={Remote} />,
        }}
      />
      {pager.buttons(page.Matching)}
    </section>
  );
}

export function SiteMembers({ site, kind }: { site: string; kind: 'target' | 'job' }) {
  const pager = usePager(rowsPerPage);
  const page = useList('nodes', { site, kind, figures: true, ...pager.page });
  if (!page?.Total) return null;
  return (
    <section>
      <h2>{kindLists[kind].title}</h2>
      <NodeTable kind={kind} rows={page.Rows} />
      {pager.buttons(page.Matching)}
    </section>
  );
}

function Contact({ remote: { LastContact, Server } }: { remote: RemoteHost }) {
  if (LastContact === '') return <>unknown</>;
  return (
    <>
      <When ms={Date.parse(LastContact)} />
      {Server !== '' && `, with ${Server}`}
    </>
  );
}
