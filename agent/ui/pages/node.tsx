import { checksOf, maintenanceReason } from '../data/catalog.ts';
import { useCatalog } from '../data/live.ts';
import { missingNodes, problems } from '../data/problems.ts';
import { pairs } from '../data/rows.ts';
import { nodeStatus } from '../data/statuses.ts';
import { FailureStorySection } from '../history/failure.tsx';
import { NodeHistory } from '../history/history.tsx';
import { RecordedEvents } from '../history/recorded-events.tsx';
import { Values } from '../history/values.tsx';
import { Actions } from '../parts/actions.tsx';
import { CheckList } from '../parts/check-list.tsx';
import { ProblemList } from '../parts/problem-list.tsx';
import { SilenceNote } from '../parts/silence-note.tsx';
import { Since } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { serviceHref } from '../route.ts';

export function NodePage({ name }: { name: string }) {
  const node = useCatalog()?.nodes.get(name);
  const reason = node && maintenanceReason(node, '');
  const checks = node === undefined ? [] : checksOf(node);
  return (
    <>
      <h1 tabIndex={-1}>{name}</h1>
      {node === undefined ? (
        <p>There is no node with this name now.</p>
      ) : (
        <>
          <p class="lead">
            <Status status={nodeStatus(node, missingNodes.value)} />{' '}
            {node.state !== 'alive' && <Since ms={node.sinceMs} />}
            <span class="quiet">
              {node.address}
              {pairs(node.meta).map((pair) => ` · ${pair}`)}
            </span>
          </p>
          {reason !== undefined && <p class="banner">In maintenance: {reason}</p>}
          <SilenceNote node={node} check={undefined} />
          <Actions node={name} isMaintained={node.state === 'alive' ? reason !== undefined : undefined} />
        </>
      )}
      <ProblemList problems={problems.value.filter(({ Node }) => Node === name)} />
      <FailureStorySection node={name} isFailed={node?.state === 'failed'} />
      {node !== undefined && node.services.length > 0 && (
        <p>
          Services:{' '}
          {node.services.map(({ id, name: service }) => (
            <a key={id} class="tag" href={serviceHref(service)}>
              {service}
            </a>
          ))}
        </p>
      )}
      {node !== undefined && checks.length > 0 && (
        <section>
          <h2>Checks</h2>
          <CheckList node={node} checks={checks} />
        </section>
      )}
      {node?.state === 'alive' && <Values checks={checks} />}
      <NodeHistory node={name} version={`${node?.state} ${node?.sinceMs}`} />
      <RecordedEvents query={{ node: name }} matches={({ Node }) => Node === name} />
    </>
  );
}
