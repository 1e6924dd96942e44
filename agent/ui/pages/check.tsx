import { useEffect, useState } from 'preact/hooks';
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { nodeKindNames } from '../../../proto/schema/node-kind.ts';
import type { ApiCheck } from '../../api/http/consul/row-schemas.ts';
import { request } from '../data/api.ts';
import { hasRuns, useList, useProblems } from '../data/lists.ts';
import { CheckHistory } from '../history/history.tsx';
import { Values } from '../history/values.tsx';
import { Acknowledge } from '../parts/acknowledge.tsx';
import { Actions, MaintenanceBanner } from '../parts/actions.tsx';
import { Job } from '../parts/job.tsx';
import { Output } from '../parts/output.tsx';
import { ProblemEntries } from '../parts/problem-list.tsx';
import { SilenceNote } from '../parts/silence-note.tsx';
import { Since, When } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { TargetAgents } from '../parts/target-agents.tsx';
import { nodeHref, serviceHref } from '../route.ts';

const outputEveryMs = 10_000;
/**
 * Maximum number of characters of the check's output that the page requests. It is high, so that the page
 * gets the whole output.
 */
const outputMax = 1_000_000;

export function CheckPage({ node, id }: { node: string; id: string }) {
  const selection = { node, check: id };
  const found = useList('checks', { ...selection, recorded: true, output: outputMax });
  const problems = useProblems(selection);
  if (found === undefined) return <h1 tabIndex={-1}>Loading …</h1>;
  const [check] = found.Rows;
  const isFailed = check?.NodeState === 'failed';
  return (
    <>
      <h1 tabIndex={-1}>{check?.Name ?? id}</h1>
      <p class="lead">
        {check === undefined ? (
          'There is no such check now. '
        ) : (
          <>
            <Status status={isFailed ? 'failed' : check.Status} />{' '}
            <Since ms={Date.parse(isFailed ? check.NodeSince : check.Since)} />{' '}
          </>
        )}
        <span class="quiet">
          {check !== undefined && check.ServiceName !== '' && (
            <>
              <a href={serviceHref(check.ServiceName)}>{check.ServiceName}</a> on{' '}
            </>
          )}
          {check !== undefined && `${nodeKindNames[check.NodeKind]} `}
          <a href={nodeHref(node)}>{node}</a>
        </span>
      </p>
      {isFailed && (
        <p class="banner bad">
          <a href={nodeHref(node)}>{node}</a> does not respond: this check has no new results.
        </p>
      )}
      {check === undefined ? (
        <ProblemEntries page={problems} selection={selection} />
      ) : (
        <>
          <MaintenanceBanner of={check} />
          {problems?.Rows.map(({ Problem }) => (
            <Acknowledge key={Problem.ID} problem={Problem} />
          ))}
          <SilenceNote node={node} check={check} />
          <Actions
            node={node}
            check={id}
            canRun={hasRuns(check) && check.NodeState === 'alive' && check.NodeKind === 'host'}
          />
          {check.NodeKind === 'job' && <Job name={node} />}
          <NewestOutput check={check} />
          {check.Notes !== '' && <p>{check.Notes}</p>}
          {check.NodeKind === 'target' && <TargetAgents target={node} check={id} />}
          <Values checks={[check]} />
        </>
      )}
      <CheckHistory node={node} check={id} version={`${check?.NodeSince} ${check?.Since}`} />
    </>
  );
}

/**
 * Shows a check's newest output, polled from the agent that runs the check. The catalog has only the output
 * of the last status change.
 */
function NewestOutput({ check }: { check: ListedCheck }) {
  const [newest, setNewest] = useState<ApiCheck>();
  const { Node: node, ID: id, Since: since } = check;
  // The effect also depends on `since`, so that it loads the new output after a status change.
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
  }, [node, id, since]);
  const { OutputLive = false, OutputTime = '', Output: output = check.Output } = newest ?? {};
  return (
    <section>
      <h2>
        Output{' '}
        <span class="quiet">
          {OutputLive ? (
            <>
              of <When ms={Date.parse(OutputTime)} />
            </>
          ) : check.NodeKind === 'job' ? (
            'of the last report or missed deadline'
          ) : (
            <>
              of the last change of status, <When ms={Date.parse(since)} />
            </>
          )}
        </span>
      </h2>
      {output.trim() === '' ? <p class="quiet">The check printed nothing.</p> : <Output text={output} />}
    </section>
  );
}
