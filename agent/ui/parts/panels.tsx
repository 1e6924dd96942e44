/** The panels of the overview. Each loads the worst rows of one list, with their figures. */
import type { ComponentChildren } from 'preact';
import { networkTypes } from '../../../proto/schema/check-type-table.ts';
import { consulServiceName } from '../../../proto/schema/constants.ts';
import type { ListPage } from '../../../proto/schema/lists.ts';
import type { NodeKind } from '../../../proto/schema/node-kind.ts';
import { useCheckHistories, useList } from '../data/lists.ts';
import { AddLinks } from '../edit/links.tsx';
import { href } from '../route.ts';
import { kindLists } from '../text/names.ts';
import { NetworkCheckTable, NodeTable } from './node-tables.tsx';
import { usePager } from './pager.tsx';
import { ServiceCards } from './service-cards.tsx';
import { Legend } from './status.tsx';

const servicesMax = 24;
const networkChecksPerPage = 10;

export function Panel({
  title,
  page,
  statuses = [],
  actions,
  children,
}: {
  title: string;
  /** The page to which the title links. */
  page: string;
  statuses?: ListPage<never>['Statuses'];
  actions?: ComponentChildren;
  children: ComponentChildren;
}) {
  return (
    <section class="panel">
      <div class="title">
        <h2>
          <a class="panel-link" href={href(page)}>
            {title}
          </a>
        </h2>
        {statuses.length > 0 && <Legend statuses={statuses} />}
        {actions}
      </div>
      {children}
    </section>
  );
}

function ShowAll({ found: { Rows, Total }, page }: { found: ListPage<unknown>; page: string }) {
  if (Rows.length === Total) return null;
  return (
    <p class="more">
      <a href={href(page)}>Show all {Total.toLocaleString('en')}</a>
    </p>
  );
}

export function NodePanel({ kind, limit }: { kind: NodeKind; limit: number }) {
  const found = useList('nodes', { kind, limit, figures: true });
  if (!found?.Total) return null;
  return (
    <Panel {...kindLists[kind]} statuses={found.Statuses} actions={<AddLinks kinds={[kind]} isQuiet />}>
      <NodeTable kind={kind} rows={found.Rows} />
      <ShowAll found={found} page={kindLists[kind].page} />
    </Panel>
  );
}

/** A URL in the configuration of one agent is a website to its user, although it is a check of that host. */
export function NetworkCheckPanel() {
  const pager = usePager(networkChecksPerPage);
  const selection = { kind: 'host', type: networkTypes, 'no-service': true, ...pager.page };
  const found = useList('checks', { ...selection, figures: true });
  const rows = useCheckHistories(found?.Rows ?? [], selection);
  if (!found?.Total) return null;
  return (
    <Panel title="Checked from one host" page="checks" statuses={found.Statuses}>
      <NetworkCheckTable rows={rows} />
      {pager.buttons(found.Matching)}
    </Panel>
  );
}

export function ServicePanel() {
  const found = useList('services', { limit: servicesMax });
  // The user has not defined the service of the servers, so it is shown only when something is wrong with it.
  const services = found?.Rows.filter(
    ({ Name, Status }) => Name !== consulServiceName || Status !== 'passing',
  );
  if (found === undefined || !services?.length) return null;
  return (
    <Panel title="Services" page="services">
      <ServiceCards services={services} />
      <ShowAll found={found} page="services" />
    </Panel>
  );
}
