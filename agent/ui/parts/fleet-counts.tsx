import type { FleetMap } from '../../../proto/schema/lists.ts';
import { kindCount, nodesText } from '../../api/text/problems.ts';
import { problemCounts } from '../data/lists.ts';
import { status } from '../data/status.ts';

/**
 * Counts the hosts, sites, targets and cron jobs, such as
 * `4 of 5 hosts alive, 1 expected back; 2 websites and devices, 1 cron job`.
 */
export function FleetCounts({ map }: { map: FleetMap | undefined }) {
  const counts = problemCounts.value;
  if (counts === null) return null;
  const shutDown = map?.Statuses.find(({ Status }) => Status === 'shutdown')?.Count;
  const hosts = [nodesText(counts), shutDown && `${shutDown.toLocaleString('en')} expected back`];
  const others = [
    map?.Sites && kindCount(map.Sites, 'site'),
    map?.Targets && kindCount(map.Targets, 'target'),
    map?.Jobs && kindCount(map.Jobs, 'job'),
  ];
  const parts = [hosts, others].map((texts) => texts.filter(Boolean).join(', '));
  const isOwnView = status.value?.IsRemote && counts.Nodes.Expected === 1;
  return (
    <p class="summary quiet">
      {parts.filter(Boolean).join('; ')}
      {isOwnView && '. This is a remote host, whose own token reads only this host.'}
    </p>
  );
}
