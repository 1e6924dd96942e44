/** The lists of all services, nodes and checks. */
import { kindTitles } from '../../api/text/report.ts';
import { FilteredList } from '../parts/filtered-list.tsx';
import { FleetCounts } from '../parts/fleet-counts.tsx';
import { useFleetMap } from '../parts/fleet-map.tsx';
import { Since, When } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { checkHref, nodeHref, serviceHref } from '../route.ts';
import { listText, serviceTitle } from '../text/names.ts';

export function Services() {
  return (
    <FilteredList
      title="Services"
      list="services"
      keyOf={({ Name }) => Name}
      columns={{
        Status: (service) => <Status status={service.Status} />,
        Service: ({ Name }) => <a href={serviceHref(Name)}>{serviceTitle(Name)}</a>,
        Healthy: ({ Healthy, Expected }) => `${Healthy} of ${Expected}`,
        Tags: ({ Tags, TagCount }) => listText(Tags, TagCount),
      }}
    />
  );
}

export function Nodes() {
  const map = useFleetMap();
  return (
    <FilteredList
      title="Nodes"
      list="nodes"
      keyOf={({ Name }) => Name}
      columns={{
        Status: (node) => <Status status={node.Status} />,
        Name: ({ Name, Status: status, Since: since, ShutdownUnconfirmed }) => (
          <>
            <a href={nodeHref(Name)}>{Name}</a>
            {status === 'shutdown' && (
              <span class="quiet">
                {' '}
                {since !== '' && (
                  <>
                    since <When ms={Date.parse(since)} />,{' '}
                  </>
                )}
                expected back{ShutdownUnconfirmed && ' (shutdown unconfirmed)'}
              </span>
            )}
          </>
        ),
        Kind: ({ Kind, Remote }) =>
          Remote === undefined ? kindTitles[Kind] : `Remote host${Remote.Site && ` in ${Remote.Site}`}`,
        Address: ({ Address }) => Address,
        Services: (node) => listText(node.Services.map(serviceTitle), node.ServiceCount),
      }}
    >
      <FleetCounts map={map} />
    </FilteredList>
  );
}

export function Checks() {
  return (
    <FilteredList
      title="Checks"
      list="checks"
      keyOf={({ Node, ID }) => `${Node} ${ID}`}
      columns={{
        // Show the node's state if it is not alive, because the catalog keeps the last, outdated status of a
        // failed node's checks.
        Status: (check) => <Status status={check.NodeState === 'alive' ? check.Status : check.NodeState} />,
        Check: ({ Node, ID, Name }) => <a href={checkHref(Node, ID)}>{Name}</a>,
        Node: ({ Node }) => Node,
        Kind: ({ NodeKind }) => kindTitles[NodeKind],
        Service: ({ ServiceName }) => ServiceName,
        For: (check) => (
          <Since ms={Date.parse(check.NodeState === 'alive' ? check.Since : check.NodeSince)} word="" />
        ),
      }}
    />
  );
}
