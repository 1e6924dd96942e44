/**
 * Shows the gossip members as the agent that serves this page sees them. That also works while the servers
 * are down.
 */

import { listedNamesMax } from '../../../proto/schema/limits.ts';
import type { GossipStatus } from '../../api/http/ui/gossip-status-schemas.ts';
import { isLiveAgent } from '../../api/text/problems.ts';
import { useList } from '../data/lists.ts';
import { usePolled } from '../data/polled.ts';
import { status } from '../data/status.ts';
import { nodeHref } from '../route.ts';
import { Since } from './since.tsx';
import { Status } from './status.tsx';
import { type Columns, Table } from './table.tsx';

type Member = GossipStatus['Members'][number];

export const memberColumns: Columns<Readonly<Record<'Name' | 'State' | 'Since', string>>> = {
  State: ({ State, Since: since }) => (
    <>
      <Status status={State} /> {State !== 'alive' && <Since ms={Date.parse(since)} />}
    </>
  ),
  Host: ({ Name }) => <a href={nodeHref(Name)}>{Name}</a>,
};

export function Gossip() {
  const [found] = usePolled<GossipStatus>('/v1/status/gossip');
  const gossip = typeof found === 'object' ? found : undefined;
  const failedNames = (gossip?.Members ?? [])
    .filter(({ State }) => State === 'failed')
    .map(({ Name }) => Name);
  const name = failedNames.slice(0, listedNamesMax);
  const ofServers = useList('nodes', { name, limit: name.length });
  if (gossip === undefined || gossip.Members.length === 0) return null;
  // Without a leader, the catalog may have missed a failure.
  const running = new Set(
    status.value?.Leader ? ofServers?.Rows.filter(isLiveAgent).map(({ Name }) => Name) : [],
  );
  const isUnreachable = ({ Name, State }: Member) => State === 'failed' && running.has(Name);
  const { failed = 0, ...others } = gossip.Counts;
  const unreachable = gossip.Members.filter(isUnreachable).length;
  const counts = Object.entries({
    ...others,
    failed: failed - unreachable,
    'alive but unreachable': unreachable,
  })
    .filter(([, count]) => count > 0)
    .map(([state, count]) => `${count} ${state}`);
  const total = Object.values(gossip.Counts).reduce((sum, count) => sum + count, 0);
  const slowest = Math.max(1, ...gossip.Members.map(({ RttMs }) => RttMs ?? 0));
  return (
    <section>
      <h2>Members, as {gossip.Agent || 'this agent'} sees them</h2>
      <p>
        {counts.join(', ')}.{' '}
        {gossip.HealthScore > 0 && (
          <strong class="bad">
            This agent has trouble (health score {gossip.HealthScore}): it may suspect others wrongly.
          </strong>
        )}
      </p>
      {total > gossip.Members.length && (
        <p class="quiet">
          {gossip.Members.length} of {total.toLocaleString()} are listed: those that do not respond, then the
          slowest.
        </p>
      )}
      <Table
        rows={gossip.Members}
        keyOf={({ Name }) => Name}
        columns={{
          ...memberColumns,
          State: (member) =>
            isUnreachable(member) ? (
              <Status status="warning" label="alive but unreachable" />
            ) : (
              memberColumns.State!(member)
            ),
          'Round trip': ({ State, RttMs }) =>
            State === 'alive' &&
            RttMs !== null && (
              <>
                <meter min={0} max={slowest} value={RttMs} aria-hidden="true" /> {RttMs.toFixed(1)} ms
              </>
            ),
        }}
      />
    </section>
  );
}
