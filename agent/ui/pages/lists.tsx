/** The lists of all services, hosts, websites, cron jobs and checks. */

import type { ListedCheck, ListedNode, ListedService } from '../../../proto/schema/lists.ts';
import { type NodeKind, nodeKinds } from '../../../proto/schema/node-kind.ts';
import { withInstance } from '../../../proto/wording/instance-name.ts';
import { countText, kindCount } from '../../api/text/problems.ts';
import { kindTitles } from '../../api/text/report.ts';
import { AddLinks, applyKeys } from '../edit/links.tsx';
import { FilteredList } from '../parts/filtered-list.tsx';
import { NodeTable } from '../parts/node-tables.tsx';
import { NetworkCheckPanel, NodePanel, Panel } from '../parts/panels.tsx';
import { Silenced } from '../parts/silence-note.tsx';
import { Since } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { type Columns, Table } from '../parts/table.tsx';
import { checkHref, serviceHref } from '../route.ts';
import { kindLists, listText, serviceTitle } from '../text/names.ts';

const sitesMax = 10;

const serviceColumns: Columns<ListedService> = {
  Status: (service) => <Status status={service.Status} />,
  Service: (row) => (
    <>
      <a href={serviceHref(row.Name)}>{serviceTitle(row.Name)}</a>
      <Silenced of={{ ServiceName: row.Name }} />
    </>
  ),
  Healthy: ({ Healthy, Expected }) => `${Healthy} of ${Expected}`,
  Tags: ({ Tags, TagCount }) => listText(Tags, TagCount),
};

export function Services() {
  return (
    <FilteredList
      title="Services"
      list="services"
      countOf={(count) => countText(count, 'service')}
      table={(rows) => <Table rows={rows} keyOf={({ Name }) => Name} columns={serviceColumns} />}
    />
  );
}

export function NodesOfKind({ kind }: { kind: NodeKind }) {
  const key = applyKeys[kind];
  return (
    <>
      <FilteredList
        title={kindLists[kind].title}
        list="nodes"
        fixed={{ kind, figures: true }}
        actions={<AddLinks kinds={[kind]} />}
        empty={
          key && (
            <>
              There are none yet. An editor can add them here, or from a file with <code>rollcall apply</code>
              .
            </>
          )
        }
        countOf={(count) => kindCount(count, kind)}
        table={(rows) => <NodeTable kind={kind} rows={rows} isDetailed />}
      />
      {kind === 'host' && (
        <p class="quiet">
          To add a host, run <code>sudo rollcall join-token create</code> on a server, install rollcall on the
          new host, and run <code>sudo rollcall enroll TOKEN</code> there.
        </p>
      )}
      {kind === 'host' && <NodePanel kind="site" limit={sitesMax} />}
      {kind === 'target' && <NetworkCheckPanel />}
    </>
  );
}

/** One search over all kinds of nodes. */
export function Nodes() {
  const tableOf = (kind: NodeKind, rows: readonly ListedNode[]) =>
    rows.length > 0 && (
      <Panel key={kind} {...kindLists[kind]}>
        <NodeTable kind={kind} rows={rows} isDetailed />
      </Panel>
    );
  return (
    <FilteredList
      title="Hosts, websites and cron jobs"
      list="nodes"
      fixed={{ figures: true }}
      countOf={(count) => countText(count, 'row')}
      table={(rows) =>
        nodeKinds.map((kind) =>
          tableOf(
            kind,
            rows.filter(({ Kind }) => Kind === kind),
          ),
        )
      }
    />
  );
}

const checkColumns: Columns<ListedCheck> = {
  // Show the node's state if it is not alive, because the catalog keeps the last, outdated status of a failed
  // node's checks.
  Status: (check) => <Status status={check.NodeState === 'alive' ? check.Status : check.NodeState} />,
  Check: (row) => (
    <>
      <a href={checkHref(row.Node, row.ID)}>{row.Name}</a>
      <Silenced of={row} />
    </>
  ),
  'Belongs to': ({ Node, NodeTitle }) => NodeTitle ?? Node,
  Kind: ({ NodeKind }) => kindTitles[NodeKind],
  Service: ({ ServiceName, ServiceID }) => withInstance(ServiceName, ServiceName, ServiceID),
  For: (check) => (
    <Since
      ms={Date.parse(check.NodeState === 'alive' ? check.Since : check.NodeSince)}
      word=""
      isEstimated={check.NodeSinceEstimated}
    />
  ),
};

export function Checks() {
  return (
    <FilteredList
      title="Checks"
      list="checks"
      countOf={(count) => countText(count, 'check')}
      table={(rows) => (
        <Table
          rows={rows}
          keyOf={({ Node, ID }) => `${Node} ${ID}`}
          groupOf={({ Labels }) => Labels.group}
          columns={checkColumns}
        />
      )}
    />
  );
}
