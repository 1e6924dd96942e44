import type { AutopilotState } from '../../api/http/consul/operator-schemas.ts';
import { usePolled } from '../data/polled.ts';
import { status, trouble } from '../data/status.ts';
import { Gossip, memberColumns } from '../parts/gossip.tsx';
import { Table } from '../parts/table.tsx';

export function Cluster() {
  const [found] = usePolled<AutopilotState>('/v1/operator/autopilot/state');
  const isUnknown = status.value === null || trouble.value?.kind === 'agent gone';
  const autopilot =
    typeof found === 'object' && !isUnknown && status.value?.Leader !== '' ? found : undefined;
  const { Servers: servers = [], Leader = '', Term = 0, LastOffset = 0 } = status.value ?? {};
  const details = new Map(Object.values(autopilot?.Servers ?? {}).map((server) => [server.Name, server]));
  const newestIndex = Math.max(0, ...[...details.values()].map(({ LastIndex }) => LastIndex));
  return (
    <>
      <h1 tabIndex={-1}>Cluster</h1>
      <p class="lead">
        {isUnknown
          ? 'The state of the servers is unknown.'
          : Leader === ''
            ? 'There is no leader.'
            : `${Leader} is the leader${Term > 0 ? ` in term ${Term}` : ''}.`}{' '}
        {autopilot !== undefined && Leader !== '' && <Tolerance {...autopilot} />}{' '}
        {Term > 0 && <span class="quiet">{LastOffset.toLocaleString()} events so far.</span>}
      </p>
      {status.value?.IsRemote ? (
        <p>A remote agent has no list of the servers, and does not gossip.</p>
      ) : (
        <>
          <Table
            rows={servers
              .map((server) => ({
                ...server,
                ...(isUnknown && { State: '', Since: '' }),
                raft: details.get(server.Name),
              }))
              .sort((a, b) => a.Name.localeCompare(b.Name))}
            keyOf={({ Name }) => Name}
            columns={{
              ...memberColumns,
              Role: ({ raft }) => raft?.Status,
              'Log position': ({ raft }) => raft?.LastIndex.toLocaleString(),
              'Behind by': ({ raft }) => raft && `${(newestIndex - raft.LastIndex).toLocaleString()} entries`,
              'Last contact': ({ raft }) => raft?.LastContact,
              Address: ({ Page, Address }) => (Page === '' ? Address : <a href={Page}>{Address}</a>),
            }}
          />
          <Gossip />
        </>
      )}
    </>
  );
}

function Tolerance({ FailureTolerance: count, Servers }: AutopilotState) {
  if (Object.keys(Servers).length === 1)
    return <>It is the only server. While it is down, nothing is recorded.</>;
  if (count > 0) return <>{count === 1 ? 'One more server' : `${count} more servers`} may fail.</>;
  return <strong class="bad">If one more server fails, nothing is recorded.</strong>;
}
