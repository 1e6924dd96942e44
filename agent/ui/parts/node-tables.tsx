/** The tables of websites, hosts, cron jobs and sites, each with the figures that matter for its kind. */

import type { ComponentChildren } from 'preact';
import type { ApiCronJob } from '../../../proto/schema/api/applied.ts';
import type { ListedCheck, ListedNode, NodeFigures, RecentHistory } from '../../../proto/schema/lists.ts';
import type { NodeKind } from '../../../proto/schema/node-kind.ts';
import { causeOf } from '../../../proto/wording/check-output.ts';
import { countText } from '../../api/text/problems.ts';
import { heldBackNodes } from '../data/held-back.ts';
import { ofNode, type Silenceable } from '../data/silence-match.ts';
import { agentNowWallMs } from '../data/status.ts';
import { periodTitle, RecentBar } from '../history/recent-bar.tsx';
import { checkHref, nodeHref } from '../route.ts';
import { listText, ownServices } from '../text/names.ts';
import { formatFull } from '../text/time.ts';
import { Certificate, responseText, Usage, uptimeText } from './figures.tsx';
import { Silenced } from './silence-note.tsx';
import { Relative, Since } from './since.tsx';
import { Status, toneOf } from './status.tsx';
import { type Columns, Table } from './table.tsx';

/** Shows nodes of one kind. With `isDetailed`, hosts also have their address and services. */
export function NodeTable({
  kind,
  rows,
  isDetailed = false,
}: {
  kind: NodeKind;
  rows: readonly ListedNode[];
  isDetailed?: boolean;
}) {
  // The history of a site ignores its checks, so it can be green while the site is critical.
  const history = historyColumns(
    rows,
    ({ Figures }) => Figures?.History,
    kind === 'site' ? 'Reachable' : 'Uptime',
  );
  const figures: Record<NodeKind, Columns<ListedNode>> = {
    target: { ...history, ...networkColumns },
    host: { ...usageColumns, ...(isDetailed && hostDetails) },
    job: jobColumns,
    site: history,
  };
  // The status of a target already says this, and a host can have further problems.
  const held = kind === 'job' ? heldBackNodes.value : [];
  const Name = (node: ListedNode) => (
    <RowName
      status={held.includes(node.Name) ? 'maintenance' : node.Status}
      name={node.Title ?? node.Name}
      link={nodeHref(node.Name)}
      note={noteOf(node)}
      of={ofNode(node)}
    />
  );
  return (
    <Table
      layout={`figures ${kind}`}
      rows={rows}
      keyOf={(node) => node.Name}
      groupOf={({ Labels, Meta }) => Labels?.group ?? Meta.group}
      columns={{ Name, ...figures[kind] }}
    />
  );
}

/** Shows checks with which single hosts test an address, in the same form as websites. */
export function NetworkCheckTable({ rows }: { rows: readonly ListedCheck[] }) {
  const Name = (check: ListedCheck) => {
    const { Node, NodeState, ID, Name, Status: status, Output, Figures } = check;
    const failure = status === 'passing' ? '' : causeOf(Figures?.Output ?? Output);
    const isAway = NodeState !== 'alive';
    const note = isAway ? `no results from ${Node}` : `from ${Node}${failure && `: ${failure}`}`;
    return (
      <RowName status={isAway ? '' : status} name={Name} link={checkHref(Node, ID)} note={note} of={check} />
    );
  };
  const columns: Columns<ListedCheck> = {
    Name,
    ...historyColumns(rows, ({ History }) => History),
    ...networkColumns,
  };
  return (
    <Table
      layout="figures target"
      rows={rows}
      keyOf={({ Node, ID }) => `${Node} ${ID}`}
      groupOf={({ Labels }) => Labels.group}
      columns={columns}
    />
  );
}

function RowName({
  status,
  name,
  link,
  note,
  of,
}: Record<'status' | 'name' | 'link', string> & { note: ComponentChildren; of: Silenceable }) {
  return (
    <div class="row-name">
      <Status status={status} short />
      <div>
        <a href={link}>{name}</a> <small class={toneOf(status)}>{note}</small>
        <Silenced of={of} />
      </div>
    </div>
  );
}

/** Says what is wrong with a node, or else describes the node in a few words. */
function noteOf({
  Kind,
  State,
  Status: status,
  Since: since,
  SinceEstimated,
  ShutdownUnconfirmed,
  Address,
  Addresses = [],
  Remote,
  Figures,
}: ListedNode): ComponentChildren {
  if (status === 'shutdown')
    return `${ShutdownUnconfirmed ? 'shutdown unconfirmed' : 'shut down'}, expected back`;
  if (State !== 'alive')
    return [status, ' ', <Since key="since" ms={Date.parse(since)} isEstimated={SinceEstimated} />];
  if (status === 'maintenance') return 'in maintenance';
  const { Job, Failing, CheckCount = 0 } = Figures ?? {};
  if (Job) return Job.Schedule;
  if (Failing && Kind === 'target')
    return `${CheckCount > 1 ? `${Failing.Name}: ` : ''}${causeOf(Failing.Output)}`;
  if (Failing && Kind === 'site') return `reachable, but ${Failing.Name} is ${status}`;
  if (Failing) return `${Failing.Name} is ${status}`;
  if (status === 'pending') return 'waiting for a result';
  if (Kind !== 'host') return Addresses[0]?.replace(/^https?:\/\/|\/$/g, '') ?? Address;
  const place = Remote && (Remote.Site ? `in ${Remote.Site}` : 'remote');
  return [place, CheckCount > 0 && countText(CheckCount, 'check')].filter(Boolean).join(', ');
}

function historyColumns<Row>(
  rows: readonly Row[],
  historyOf: (row: Row) => RecentHistory | null | undefined,
  measure = 'Uptime',
): Columns<Row> {
  return {
    [periodTitle(rows.map(historyOf).find(Boolean))]: (row) => <RecentBar history={historyOf(row)} />,
    [`${measure}, 30 days`]: (row) => uptimeText(historyOf(row)),
  };
}

const networkColumns: Columns<{
  readonly Figures?: Pick<NodeFigures, 'ResponseMs' | 'CertificateEnd'> | undefined;
}> = {
  'Response time': ({ Figures }) => responseText(Figures?.ResponseMs),
  Certificate: ({ Figures }) => <Certificate end={Figures?.CertificateEnd} />,
};

const usageColumns: Columns<ListedNode> = {
  Disk: ({ Figures }) => <Usage usage={Figures?.Disk} />,
  Memory: ({ Figures }) => <Usage usage={Figures?.Memory} />,
};

const hostDetails: Columns<ListedNode> = {
  Address: ({ Address }) => Address,
  Services: (node) => listText(ownServices(node).names.slice(0, 5), ownServices(node).count),
};

const jobColumns: Columns<ListedNode> = {
  Runs: ({ Figures }) => Figures?.Job && <Runs job={Figures.Job} />,
  'Last run': ({ Figures }) => Figures?.Job && <LastRun job={Figures.Job} />,
  'Next deadline': ({ Figures, Status }) =>
    Figures?.Job && <Deadline job={Figures.Job} isFailing={Status === 'critical'} />,
};

/** The number of runs that the servers keep. */
const runsKept = 10;

function Runs({ job: { Runs: runs } }: { job: ApiCronJob }) {
  const good = runs.filter(({ Result }) => Result === 'succeeded').length;
  return (
    <div class="boxes" role="img" aria-label={`${good} of the last ${runs.length} runs succeeded`}>
      {Array.from({ length: runsKept }, (_, at) => {
        const run = runs[runsKept - 1 - at];
        const tone = run && (run.Result === 'succeeded' ? 'good' : 'bad');
        return (
          <span key={at} class={tone} title={run && `${formatFull(Date.parse(run.Time))}: ${run.Result}`} />
        );
      })}
    </div>
  );
}

function LastRun({ job: { RunningSince, LastRun: time, Runs: runs } }: { job: ApiCronJob }) {
  if (RunningSince !== '')
    return (
      <span>
        started <Relative ms={Date.parse(RunningSince)} />
      </span>
    );
  if (time === '') return <span class="quiet">none yet</span>;
  const age = <Relative ms={Date.parse(time)} />;
  const hasFailed = runs.find(({ Result }) => Result !== 'late')?.Result === 'failed';
  return hasFailed ? <span class="marked bad">failed {age}</span> : age;
}

/** A job can pass its deadline without failing, for example while its site is closed. */
function Deadline({ job: { LateAfter, Runs: runs }, isFailing }: { job: ApiCronJob; isFailing: boolean }) {
  if (LateAfter === '') return runs[0]?.Result === 'late' ? <span class="marked bad">missed</span> : null;
  const distance = <Relative ms={Date.parse(LateAfter)} isAhead />;
  return Date.parse(LateAfter) > agentNowWallMs.value ? (
    distance
  ) : (
    <span class={isFailing ? 'marked bad' : 'quiet'}>
      {isFailing ? 'missed' : 'was'} {distance}
    </span>
  );
}
