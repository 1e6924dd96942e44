import { serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';
import { checksOf, maintenanceReason } from '../data/catalog.ts';
import { services, useCatalog } from '../data/live.ts';
import { problems } from '../data/problems.ts';
import { pairs } from '../data/rows.ts';
import type { Instance } from '../data/services.ts';
import { worstFirst } from '../data/statuses.ts';
import { ServiceHistory } from '../history/history.tsx';
import { RecordedEvents } from '../history/recorded-events.tsx';
import { Values } from '../history/values.tsx';
import { Actions } from '../parts/actions.tsx';
import { CheckList } from '../parts/check-list.tsx';
import { useMore } from '../parts/more.tsx';
import { ProblemList } from '../parts/problem-list.tsx';
import { matchesSearch, SearchBar } from '../parts/search.tsx';
import { Status } from '../parts/status.tsx';
import { nodeHref } from '../route.ts';

/** Each instance requests the history of its checks. */
const instancesPerPage = 10;

export function ServicePage({ name }: { name: string }) {
  useCatalog();
  const service = services.value.find((one) => one.name === name);
  const ids = new Set(service?.instances.map(({ id }) => id));
  const found = (service?.instances ?? []).filter(({ host, id, tags, address, status }) =>
    matchesSearch([host.name, id, address, ...tags, ...pairs(host.meta)], status),
  );
  const { shown, more } = useMore(worstFirst(found), instancesPerPage);
  const checks = found
    .filter(({ host }) => host.state === 'alive')
    .flatMap(({ host, id }) => checksOf(host).filter(({ serviceId }) => serviceId === id));
  return (
    <>
      <h1 tabIndex={-1}>{name}</h1>
      {service === undefined ? (
        <p>There is no service with this name now.</p>
      ) : (
        <p class="lead">
          <Status status={service.status} /> {service.good} of {service.expected} instances are healthy
          {service.tags.length > 0 && <span class="quiet">Tags: {service.tags.join(', ')}</span>}
        </p>
      )}
      {service !== undefined && <Actions service={name} />}
      <ProblemList problems={problems.value.filter(({ ServiceName }) => ServiceName === name)} />
      {service !== undefined && <ServiceHistory name={name} version={service.status} />}
      {(service?.instances.length ?? 0) > 5 && (
        <SearchBar
          what="instances"
          statuses={['failed', 'critical', 'stale', 'warning', 'maintenance', 'passing']}
        />
      )}
      {shown.map((instance) => (
        <InstanceSection key={`${instance.node} ${instance.id}`} instance={instance} />
      ))}
      {more}
      <Values checks={checks} />
      <RecordedEvents
        query={{ service: name }}
        matches={({ Service }) => Service === name || ids.has(Service)}
      />
    </>
  );
}

function InstanceSection({ instance: { host, id, name, address, status } }: { instance: Instance }) {
  const reason = maintenanceReason(host, id);
  const checks = checksOf(host).filter(({ serviceId }) => serviceId === '' || serviceId === id);
  return (
    <section>
      <div class="title">
        <h2>
          <a href={nodeHref(host.name)}>{host.name}</a>
        </h2>
        <span class="quiet">
          {id === name ? '' : `${id} · `}
          {address}
        </span>
        <Status status={status} />
      </div>
      {reason !== undefined && <p class="banner">In maintenance: {reason}</p>}
      {host.state === 'failed' ? (
        <p>The node does not respond.</p>
      ) : (
        <>
          <CheckList node={host} checks={checks} />
          <Actions
            node={host.name}
            service={id}
            serviceId={id}
            isMaintained={host.checks.has(serviceMaintenancePrefix + id)}
          />
        </>
      )}
    </section>
  );
}
