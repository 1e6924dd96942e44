import { useEffect, useState } from 'preact/hooks';
import type { ApiCheck } from '../../http/consul/row-schemas.ts';
import { request } from '../data/api.ts';
import { type Check, hasRuns, maintenanceReason } from '../data/catalog.ts';
import { useCatalog } from '../data/live.ts';
import { problems } from '../data/problems.ts';
import { CheckHistory } from '../history/history.tsx';
import { Values } from '../history/values.tsx';
import { Acknowledge } from '../parts/acknowledge.tsx';
import { Actions } from '../parts/actions.tsx';
import { Output } from '../parts/output.tsx';
import { ProblemList } from '../parts/problem-list.tsx';
import { SilenceNote } from '../parts/silence-note.tsx';
import { At, Since } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { nodeHref, serviceHref } from '../route.ts';

const outputEveryMs = 10_000;

export function CheckPage({ node: nodeName, id }: { node: string; id: string }) {
  const node = useCatalog()?.nodes.get(nodeName);
  const check = node?.checks.get(id);
  const own = problems.value.filter(({ Node, CheckID }) => Node === nodeName && CheckID === id);
  const reason = node && check && maintenanceReason(node, check.serviceId);
  return (
    <>
      <h1 tabIndex={-1}>{check?.name ?? id}</h1>
      <p class="lead">
        {check === undefined ? (
          'There is no such check now. '
        ) : (
          <>
            <Status status={node?.state === 'failed' ? 'failed' : check.status} />{' '}
            <Since ms={node?.state === 'failed' ? node.sinceMs : check.sinceMs} />{' '}
          </>
        )}
        <span class="quiet">
          {check !== undefined && check.service !== '' && (
            <>
              <a href={serviceHref(check.service)}>{check.service}</a> on{' '}
            </>
          )}
          <a href={nodeHref(nodeName)}>{nodeName}</a>
        </span>
      </p>
      {node?.state === 'failed' && (
        <p class="banner bad">
          <a href={nodeHref(nodeName)}>{nodeName}</a> does not respond: this check has no new results.
        </p>
      )}
      {reason !== undefined && <p class="banner">In maintenance: {reason}</p>}
      {own.length > 0 &&
        (check === undefined ? <ProblemList problems={own} /> : <Acknowledge problems={own} />)}
      {check !== undefined && <SilenceNote node={node!} check={check} />}
      {check !== undefined && (
        <Actions node={nodeName} check={id} canRun={hasRuns(check) && node?.state === 'alive'} />
      )}
      {check !== undefined && <NewestOutput check={check} />}
      {check !== undefined && check.notes !== '' && <p>{check.notes}</p>}
      {check !== undefined && <Values checks={[check]} />}
      <CheckHistory node={nodeName} check={id} version={`${node?.sinceMs} ${check?.sinceMs}`} />
    </>
  );
}

/** The catalog has the output of the last change; the newest one comes from the agent that runs the check. */
function NewestOutput({ check }: { check: Check }) {
  const [newest, setNewest] = useState<ApiCheck>();
  const { node, id, sinceMs } = check;
  // After a change there is a new output
  useEffect(() => {
    let isCurrent = true;
    const read = async () => {
      const filter = `CheckID == ${JSON.stringify(id)}`;
      const query = new URLSearchParams({ output: 'live', stale: '', filter });
      const found = await request<ApiCheck[]>(`/v1/health/node/${encodeURIComponent(node)}?${query}`).catch(
        () => [],
      );
      if (isCurrent) setNewest(found[0]);
    };
    void read();
    const timer = setInterval(() => !document.hidden && void read(), outputEveryMs);
    return () => {
      isCurrent = false;
      clearInterval(timer);
    };
  }, [node, id, sinceMs]);
  const { OutputLive = false, OutputTime = '', Output: output = check.output } = newest ?? {};
  return (
    <section>
      <h2>
        Output{' '}
        <span class="quiet">
          {OutputLive ? (
            <>
              of <At ms={Date.parse(OutputTime)} />
            </>
          ) : (
            'when the status changed'
          )}
        </span>
      </h2>
      {output.trim() === '' ? <p class="quiet">The check printed nothing.</p> : <Output text={output} />}
    </section>
  );
}
