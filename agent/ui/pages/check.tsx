import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { withInstance } from '../../../proto/wording/instance-name.ts';
import { hasRuns, useCheckFigures, useList, useProblems } from '../data/lists.ts';
import { CheckHistory } from '../history/history.tsx';
import { Values } from '../history/values.tsx';
import { Address, Labels, Notes } from '../parts/about.tsx';
import { Acknowledge } from '../parts/acknowledge.tsx';
import { Actions, MaintenanceBanner } from '../parts/actions.tsx';
import { ResultAge, resultText } from '../parts/check-list.tsx';
import { Job } from '../parts/job.tsx';
import { Output } from '../parts/output.tsx';
import { ProblemEntries } from '../parts/problem-list.tsx';
import { SilenceNote } from '../parts/silence-note.tsx';
import { Since } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { TargetAgents } from '../parts/target-agents.tsx';
import { nodeHref, serviceHref, useShownNode } from '../route.ts';

/**
 * Maximum number of characters of the check's output that the page requests. It is high, so that the page
 * gets the whole output.
 */
const outputMax = 1_000_000;

export function CheckPage({ node, id }: { node: string; id: string }) {
  const selection = { node, check: id };
  const found = useList('checks', { ...selection, recorded: true, output: outputMax });
  const problems = useProblems(selection);
  const nodeTitle = found?.Rows[0]?.NodeTitle;
  useShownNode(nodeTitle, found?.Rows[0]?.NodeKind);
  if (found === undefined) return <h1 tabIndex={-1}>Loading …</h1>;
  const [check] = found.Rows;
  const title = problems?.Rows.find(({ Problem }) => Problem.CheckID === id)?.Problem.Title;
  const isFailed = check?.NodeState === 'failed';
  return (
    <>
      <h1 tabIndex={-1}>
        {check === undefined ? id : (check.NodeKind !== 'host' && title) || headingOf(check)}
      </h1>
      <p class="lead">
        {check === undefined ? (
          'There is no such check now. '
        ) : (
          <>
            <Status status={isFailed ? 'failed' : check.Status} />{' '}
            <Since
              ms={Date.parse(isFailed ? check.NodeSince : check.Since)}
              isEstimated={check.NodeSinceEstimated}
            />{' '}
          </>
        )}
        <span class="quiet">
          Check of{' '}
          {check !== undefined && check.ServiceName !== '' && (
            <>
              <a href={serviceHref(check.ServiceName)}>{check.ServiceName}</a>
              {withInstance('', check.ServiceName, check.ServiceID)} on{' '}
            </>
          )}
          <a href={nodeHref(node)}>{nodeTitle ?? node}</a>
        </span>
        {check?.Address && <Address text={check.Address} />}
      </p>
      <Notes texts={[check?.Notes ?? '']} />
      {check && <Labels list="checks" labels={check.Labels} tags={check.Tags} />}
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
          <SilenceNote of={check} />
          <Actions
            node={node}
            check={check.NodeKind === 'job' ? '' : id}
            runnable={
              hasRuns(check) && check.NodeState === 'alive' && check.NodeKind === 'host' ? check.Status : ''
            }
          />
          {check.NodeKind === 'job' && <Job name={node} />}
          <NewestResult check={check} />
          <Values checks={[check]} />
        </>
      )}
      <CheckHistory node={node} check={id} version={`${check?.NodeSince} ${check?.Since}`} />
    </>
  );
}

/** A name such as "home" or "Cron job" says nothing without its website or job. */
function headingOf({ Node, NodeTitle = Node, NodeKind, Name }: ListedCheck): string {
  if (NodeKind === 'job') return NodeTitle;
  return NodeKind === 'target' ? `${NodeTitle}: ${Name}` : Name;
}

/** Shows the newest result for people. The output as the check has printed it is one click away. */
function NewestResult({ check: listed }: { check: ListedCheck }) {
  const check = useCheckFigures([listed], outputMax)[0]!;
  const output = (check.Figures?.Output ?? check.Output).trim();
  const text = resultText(check);
  return (
    <section class="panel result">
      <div class="title">
        <h2>Result</h2>
        <ResultAge check={check} />
      </div>
      {output === '' ? <p class="quiet">The check printed nothing.</p> : <Output text={text} />}
      {check.NodeKind === 'target' && <TargetAgents check={check} />}
      {text !== output && (
        <details>
          <summary>Whole output</summary>
          <Output text={output} />
        </details>
      )}
    </section>
  );
}
