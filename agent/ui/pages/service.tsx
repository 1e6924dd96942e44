import { consulServiceName } from '../../../proto/schema/constants.ts';
import type { ListedInstance, ListedNode } from '../../../proto/schema/lists.ts';
import { shutdownText } from '../../../proto/wording/shutdown-text.ts';
import { useList } from '../data/lists.ts';
import { ofNode } from '../data/silence-match.ts';
import { silencesOf } from '../data/silences.ts';
import { AvailabilityHistory } from '../history/history.tsx';
import { RecordedEvents } from '../history/recorded-events.tsx';
import { Values } from '../history/values.tsx';
import { Labels } from '../parts/about.tsx';
import { Actions, MaintenanceBanner } from '../parts/actions.tsx';
import { CheckList } from '../parts/check-list.tsx';
import { RunningPlans } from '../parts/maintenance.tsx';
import { usePager } from '../parts/pager.tsx';
import { ProblemList } from '../parts/problem-list.tsx';
import { SearchBar, searchParams } from '../parts/search.tsx';
import { Silenced, SilenceNote } from '../parts/silence-note.tsx';
import { Since } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { href, nodeHref } from '../route.ts';
import { serviceTitle } from '../text/names.ts';

/** Number of instances per page. It is small because each instance requests the history of its checks. */
const instancesPerPage = 10;

export function ServicePage({ name }: { name: string }) {
  const found = useList('services', { service: name });
  const pager = usePager(instancesPerPage, JSON.stringify(searchParams()));
  const instances = useList('instances', { service: name, ...searchParams(), ...pager.page });
  const hostNames = [...new Set(instances?.Rows.map(({ Node }) => Node))];
  const hosts = useList('nodes', { service: name, name: hostNames, limit: instancesPerPage });
  if (found === undefined) return <h1 tabIndex={-1}>{serviceTitle(name)}</h1>;
  const [service] = found.Rows;
  const { Rows = [], Total = 0 } = instances ?? {};
  const checks = Rows.filter(({ NodeState }) => NodeState === 'alive').flatMap(({ Checks }) =>
    Checks.filter(({ ServiceID }) => ServiceID !== ''),
  );
  return (
    <>
      <h1 tabIndex={-1}>{serviceTitle(name)}</h1>
      {service === undefined ? (
        <p>There is no service with this name now.</p>
      ) : (
        <>
          <p class="lead">
            <Status status={service.Status} /> <span class="quiet">Service</span> {service.Healthy} of{' '}
            {service.Expected} instances are healthy
          </p>
          <Labels list="services" tags={service.Tags} />
        </>
      )}
      {name === consulServiceName && (
        <p>
          The API and DNS list the servers as the service <code>consul</code>. The page{' '}
          <a href={href('cluster')}>Cluster</a> shows their leader.
        </p>
      )}
      <AbsentHosts service={name} />
      <SilenceNote of={{ ServiceName: name }} />
      {service !== undefined && <Actions service={name} />}
      <ProblemList selection={{ service: name }} />
      <AvailabilityHistory kind="service" name={name} version={service?.Status} />
      {(Total > 5 || Total > Rows.length) && (
        <SearchBar
          what="instances"
          statuses={['failed', 'critical', 'stale', 'warning', 'maintenance', 'passing']}
        />
      )}
      {Rows.map((instance) => (
        <InstanceSection
          key={`${instance.Node} ${instance.ID}`}
          name={name}
          instance={instance}
          host={hosts?.Rows.find(({ Name }) => Name === instance.Node)}
        />
      ))}
      {pager.buttons(instances?.Matching)}
      <Values checks={checks} />
      <RecordedEvents of={{ service: name }} />
    </>
  );
}

/**
 * Names the hosts of a service that were shut down. Their instances count as unhealthy, but are not in the
 * catalog.
 */
function AbsentHosts({ service }: { service: string }) {
  const found = useList('nodes', { service, status: ['shutdown', 'missing'], limit: instancesPerPage });
  if (found === undefined || found.Matching === 0) return null;
  return (
    <ul class="banner">
      {found.Rows.map((host) => (
        <li key={host.Name}>
          Its host <a href={nodeHref(host.Name)}>{host.Name}</a> {shutdownText(host.ShutdownUnconfirmed)}, and{' '}
          {host.Status === 'missing' ? 'has not returned' : 'is expected back'}.{' '}
          <Since ms={Date.parse(host.Since)} word="Away for" />
          <Silenced of={ofNode(host)} />
        </li>
      ))}
      {found.Matching > found.Rows.length && <li>{found.Matching - found.Rows.length} more are away.</li>}
    </ul>
  );
}

interface InstanceProps {
  readonly name: string;
  readonly instance: ListedInstance;
  /** Undefined while it loads. */
  readonly host: ListedNode | undefined;
}

function InstanceSection({ name, instance, host }: InstanceProps) {
  const { Node, ID, Address, Checks, CheckCount } = instance;
  const Tags = Checks.find(({ ServiceID }) => ServiceID === ID)?.Tags ?? [];
  const subject = { ...(host && ofNode(host)), Node, ServiceID: ID, ServiceName: name, Tags };
  return (
    <section>
      <div class="title">
        <h2>
          <a href={nodeHref(Node)}>{Node}</a>
        </h2>
        <span class="quiet">
          {ID === name ? '' : `${ID} · `}
          {Address}
        </span>
        <Status status={instance.Status} />
      </div>
      <MaintenanceBanner of={instance} />
      {host && <RunningPlans node={host} />}
      <SilenceNote of={subject} shown={silencesOf({ ServiceName: name })} />
      {instance.NodeState === 'failed' ? (
        <p>The host does not respond.</p>
      ) : (
        <>
          {CheckCount === 0 ? <p class="quiet">No checks.</p> : <CheckList checks={Checks} />}
          {CheckCount > Checks.length && (
            <p class="more">
              <a href={nodeHref(Node)}>{CheckCount - Checks.length} more checks</a>
            </p>
          )}
          <Actions
            node={Node}
            service={ID}
            maintenance={instance.HasOwnMaintenance ? instance.Maintenance : null}
          />
        </>
      )}
    </section>
  );
}
