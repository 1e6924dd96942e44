import type { ListedCheck, ListedNode } from '../../../proto/schema/lists.ts';
import { shutdownText } from '../../../proto/wording/shutdown-text.ts';
import { kindTitles } from '../../api/text/report.ts';
import { useList } from '../data/lists.ts';
import { mayEdit } from '../data/rights.ts';
import { DefinitionActions, DefinitionDetails, RequiredText } from '../edit/definition.tsx';
import { WhoIsTold } from '../edit/who-is-told.tsx';
import { FailureStorySection } from '../history/failure.tsx';
import { AvailabilityHistory } from '../history/history.tsx';
import { Phases } from '../history/phases.tsx';
import { RecordedEvents } from '../history/recorded-events.tsx';
import { TargetValues, Values } from '../history/values.tsx';
import { Address, Fact, Labels, Notes } from '../parts/about.tsx';
import { CheckList } from '../parts/check-list.tsx';
import { KeyFigures } from '../parts/figures.tsx';
import { Job } from '../parts/job.tsx';
import { NodeActions } from '../parts/maintenance.tsx';
import { usePager } from '../parts/pager.tsx';
import { ProblemList } from '../parts/problem-list.tsx';
import { RemoteConnection, SiteHosts, SiteMembers } from '../parts/remote.tsx';
import { Resources } from '../parts/resources.tsx';
import { Since, When } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { TargetChecks } from '../parts/target-agents.tsx';
import { serviceHref, useShownNode } from '../route.ts';
import { kindLists, ownServices } from '../text/names.ts';
import { resourceRank } from '../text/resources.ts';

const checksPerPage = 20;

export function NodePage({ name }: { name: string }) {
  const found = useList('nodes', { node: name, figures: true });
  const pager = usePager(checksPerPage);
  const checks = useList('checks', { node: name, ...pager.page });
  const title = found?.Rows[0]?.Title;
  useShownNode(title, found?.Rows[0]?.Kind);
  if (found === undefined) return <h1 tabIndex={-1}>{name}</h1>;
  const [node] = found.Rows;
  const version = `${node?.Status} ${node?.Since}`;
  const isTarget = node?.Kind === 'target';
  const isFailed = node?.State === 'failed' && node.Status !== 'maintenance';
  const measuring = checks?.Rows.toSorted((a, b) => resourceRank(a) - resourceRank(b)) ?? [];
  return (
    <>
      <h1 tabIndex={-1}>{title ?? name}</h1>
      {node === undefined ? (
        <p>There is no host, site, website, device or cron job with this name now.</p>
      ) : (
        <Summary node={node} checks={checks?.Rows ?? []} />
      )}
      {node?.Remote !== undefined && <RemoteConnection host={name} />}
      {node?.State === 'alive' && node.Kind === 'host' && <Resources host={name} />}
      <ProblemList selection={{ node: name }} />
      {isTarget && node.Figures && <KeyFigures figures={node.Figures} />}
      {isTarget && <Phases checks={checks?.Rows ?? []} />}
      {isTarget && (
        <AvailabilityHistory
          kind="node"
          name={name}
          version={version}
          charts={(range, history) =>
            measuring.length > 0 && <TargetValues checks={measuring} range={range} history={history} />
          }
        />
      )}
      {isFailed && <FailureStorySection node={name} isFailed />}
      {node?.Kind === 'job' && <Job name={name} />}
      {node?.Kind === 'site' && (
        <>
          <SiteHosts site={name} />
          <SiteMembers site={name} kind="target" />
          <SiteMembers site={name} kind="job" />
        </>
      )}
      {checks !== undefined && checks.Matching > 0 && node?.Kind !== 'job' && (
        <section>
          <h2>Checks</h2>
          {checks.Rows.length > 0 &&
            (isTarget ? <TargetChecks checks={checks.Rows} /> : <CheckList checks={checks.Rows} />)}
          {pager.buttons(checks.Matching)}
        </section>
      )}
      {node?.State === 'alive' && node.Kind !== 'job' && !isTarget && <Values checks={measuring} />}
      {!isTarget && (
        <AvailabilityHistory kind="node" name={name} version={version} isSite={node?.Kind === 'site'} />
      )}
      {!isFailed && <FailureStorySection node={name} isFailed={false} />}
      <RecordedEvents of={{ node: name }} />
      {(isTarget || node?.Kind === 'job') && <DefinitionDetails name={name} />}
    </>
  );
}

function Summary({ node, checks }: { node: ListedNode; checks: readonly ListedCheck[] }) {
  const { Name, Kind, State, Addresses = [] } = node;
  const isDefined = Kind === 'target' || Kind === 'job';
  const addresses = [...new Set([...Addresses, node.Address])].filter(Boolean);
  // Only with one check is it known since when a node that is alive has had its status.
  const only = isDefined && checks.length === 1 && checks[0]!.Status === node.Status ? checks[0] : undefined;
  const since = State === 'alive' ? only?.Since : node.Since;
  return (
    <>
      <p class="lead">
        <Status status={node.Status} />{' '}
        {since && <Since ms={Date.parse(since)} isEstimated={node.SinceEstimated} />}
        {(Kind !== 'target' || addresses.length === 0) && <span class="quiet">{kindTitles[Kind]}</span>}
        {addresses.map((text) => (
          <Address key={text} text={text} />
        ))}
      </p>
      <div class="about">
        {Kind !== 'site' && <WhoIsTold node={Name} />}
        {Kind === 'target' && mayEdit.value && <RequiredText name={Name} />}
        <Services node={node} />
        <Labels list={kindLists[Kind].page} labels={{ ...node.Meta, ...node.Labels }} />
      </div>
      {isDefined && <Notes texts={checks.map(({ ID, Notes }) => (ID.startsWith('_') ? '' : Notes))} />}
      {(node.Status === 'shutdown' || node.Status === 'missing') && node.Maintenance === null && (
        <Absence node={node} />
      )}
      {mayEdit.value && isDefined ? <DefinitionActions node={node} /> : <NodeActions node={node} />}
    </>
  );
}

function Services({ node }: { node: ListedNode }) {
  const { names, count } = ownServices(node);
  if (count === 0) return null;
  return (
    <Fact name={node.State === 'alive' ? 'Services' : 'Its services were'}>
      {names.map((service) => (
        <a key={service} class="tag" href={serviceHref(service)}>
          {service}
        </a>
      ))}
      {count > names.length && ` and ${count - names.length} more`}
    </Fact>
  );
}

function Absence({
  node: { Name, Status: status, Since: since, ExpectedBy, ShutdownUnconfirmed },
}: {
  node: ListedNode;
}) {
  const when = since !== '' && (
    <>
      {' '}
      at <When ms={Date.parse(since)} />
    </>
  );
  if (status === 'missing')
    return (
      <p class="banner bad">
        {Name} {shutdownText(ShutdownUnconfirmed)}
        {when}, and has not returned.
      </p>
    );
  return (
    <p class="banner">
      {Name} {shutdownText(ShutdownUnconfirmed)}
      {when}, and is expected back. Otherwise it is reported as missing at{' '}
      <When ms={Date.parse(ExpectedBy)} isAhead />. If it will not return, run{' '}
      <code>rollcall force-leave {Name}</code>.
    </p>
  );
}
