import type { ListedNode } from '../../../proto/schema/lists.ts';
import { useList } from '../data/lists.ts';
import { FailureStorySection } from '../history/failure.tsx';
import { AvailabilityHistory } from '../history/history.tsx';
import { RecordedEvents } from '../history/recorded-events.tsx';
import { Values } from '../history/values.tsx';
import { Actions } from '../parts/actions.tsx';
import { CheckList } from '../parts/check-list.tsx';
import { usePager } from '../parts/pager.tsx';
import { ProblemList } from '../parts/problem-list.tsx';
import { SilenceNote } from '../parts/silence-note.tsx';
import { Since } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { TargetAgents } from '../parts/target-agents.tsx';
import { serviceHref } from '../route.ts';

const checksPerPage = 20;

export function NodePage({ name }: { name: string }) {
  const found = useList('nodes', { node: name });
  const pager = usePager(checksPerPage);
  const checks = useList('checks', { node: name, ...pager.page });
  if (found === undefined) return <h1 tabIndex={-1}>{name}</h1>;
  const [node] = found.Rows;
  return (
    <>
      <h1 tabIndex={-1}>{name}</h1>
      {node === undefined ? <p>There is no node with this name now.</p> : <Summary node={node} />}
      <ProblemList selection={{ node: name }} />
      <FailureStorySection node={name} isFailed={node?.State === 'failed'} />
      {node !== undefined && node.ServiceCount > 0 && (
        <p>
          Services:{' '}
          {node.Services.map((service) => (
            <a key={service} class="tag" href={serviceHref(service)}>
              {service}
            </a>
          ))}
          {node.ServiceCount > node.Services.length &&
            ` and ${node.ServiceCount - node.Services.length} more`}
        </p>
      )}
      {checks !== undefined && checks.Matching > 0 && (
        <section>
          <h2>Checks</h2>
          {checks.Rows.length > 0 && <CheckList checks={checks.Rows} />}
          {pager.buttons(checks.Matching)}
        </section>
      )}
      {node?.Kind === 'target' && <TargetAgents target={name} />}
      {node?.State === 'alive' && <Values checks={checks?.Rows ?? []} />}
      <AvailabilityHistory kind="node" name={name} version={`${node?.Status} ${node?.Since}`} />
      <RecordedEvents params={{ node: name }} />
    </>
  );
}

function Summary({ node }: { node: ListedNode }) {
  const { Name, State, Address, Meta, Maintenance } = node;
  return (
    <>
      <p class="lead">
        <Status status={node.Status} /> {State !== 'alive' && <Since ms={Date.parse(node.Since)} />}
        <span class="quiet">
          {Address}
          {Object.entries(Meta).map(([key, value]) => value && ` · ${key}=${value}`)}
        </span>
      </p>
      {Maintenance !== null && <p class="banner">In maintenance: {Maintenance}</p>}
      <SilenceNote node={Name} check={undefined} />
      <Actions node={Name} isMaintained={State === 'alive' ? Maintenance !== null : undefined} />
    </>
  );
}
