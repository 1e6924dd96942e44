/**
 * `rollcall status`: the overview of the cluster, with its servers, its hosts and services, and the open
 * problems.
 */
import { Command } from 'commander';
import { consulServiceName } from '../../../proto/schema/constants.ts';
import type { ListPage } from '../../../proto/schema/lists.ts';
import { countProblems } from '../../../proto/wording/problem-summary.ts';
import type { ClusterStatus } from '../../api/http/ui/cluster-status-schemas.ts';
import { noReceiver, remoteViewNote } from '../../api/text/problems.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import type { Api } from '../http-api.ts';
import { awaySentences, readKinds } from '../listed-nodes.ts';
import { unlessFailed, warnIfHidden } from '../names.ts';
import { wrap, wrapKeepingCommands } from '../output/width.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';
import { formatEntries, relatedNodes, summaryOf } from './problems.ts';

/** Maximum number of problems that the overview shows. */
const shownMax = 5;
const targetsLabel = 'Websites and devices';
const labelWidth = targetsLabel.length + 2;

const help = `
Shows the servers and the leader, the numbers of hosts, sites, websites and devices, cron jobs and services by status,
the hosts that were shut down and are expected back, and the ${shownMax} worst open problems.
\`rollcall problems\` lists all problems. A further line says so if there is no receiver for notifications.
The exit code is 1 if the servers have no leader. Otherwise it is 0, also if there are problems.`;

type Counts = Pick<ListPage<unknown>, 'Total' | 'Statuses'>;

export function command(io: Io): Command {
  return withWatch(withAgent(new Command()))
    .addHelpText('after', help)
    .action((options: SharedOptions & WatchOptions) => watch(options, io, (screen) => show(options, screen)));
}

async function show(options: SharedOptions, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const cluster = await api.json('/v1/status/cluster');
  const { Agent, Datacenter, Leader, Servers } = cluster;
  const ofCluster = { Agent, Datacenter, Leader, Servers };
  const print = (label: string, text: string) => {
    const lines = wrapKeepingCommands(stripControlChars(text), io.display.columns - labelWidth);
    return io.print(`${label.padEnd(labelWidth)}${lines.join(`\n${' '.repeat(labelWidth)}`)}\n`);
  };
  const isJson = options.format === 'json';
  if (!isJson) {
    await print('Agent', `${Agent} in ${Datacenter}${cluster.IsRemote ? ', a remote agent' : ''}`);
    await print('Servers', serversText(cluster));
  }
  if (Leader === '') {
    if (isJson) await printJson(io, ofCluster);
    // The counts of a server without a leader are left out, because they would show dead hosts as passing.
    const reason =
      cluster.Error === '' ? 'the servers have no leader' : `no server responds (${cluster.Error})`;
    throw new Exit(
      exitFailed,
      stripControlChars(
        `${reason}, so nothing is recorded and the problems are unknown. \`sudo rollcall doctor\` shows the cause`,
      ),
    );
  }
  const [{ open, away, ...counts }, notify] = await Promise.all([
    readOverview(api),
    // A token without `operator:read` cannot know whether there are receivers.
    isJson ? undefined : unlessFailed(api.json('/v1/notify/status')),
  ]);
  if (counts.Hosts.Total === 0) await warnIfHidden(api, io);
  if (isJson) return printJson(io, { ...ofCluster, ...counts, ExpectedBack: away.Rows, Problems: open });
  await print('Hosts', countsText(counts.Hosts));
  if (counts.RemoteHosts.Total > 0) await print('  remote', countsText(counts.RemoteHosts));
  if (counts.Sites.Total > 0) await print('Sites', countsText(counts.Sites));
  await print(targetsLabel, countsText(counts.Targets));
  await print('Cron jobs', countsText(counts.Jobs));
  await print('Services', countsText(counts.Services));
  await print('Problems', summaryOf(counts.ProblemCounts));
  if (notify?.Configured === false) await print('Notifications', `${noReceiver.text} ${noReceiver.advice}`);
  const kinds = await readKinds(api, relatedNodes(open, shownMax));
  const entries = formatEntries(open, io.display, kinds);
  const wrapped = (text: string) => wrap(text, io.display.columns).join('\n');
  const blocks = [
    ...(cluster.IsRemote && counts.Hosts.Total === 1 ? [wrapped(remoteViewNote)] : []),
    ...awaySentences(away.Rows).map(wrapped),
    ...entries.slice(0, shownMax),
    ...(entries.length > shownMax ? ['`rollcall problems` lists the others.'] : []),
  ];
  for (const block of blocks) await io.print(`\n${block}\n`);
}

async function readOverview(api: Api) {
  const nodesOf = (kind: string) => api.json('/v1/lists/nodes', { kind, limit: '0' }).then(countsOf);
  const [Hosts, RemoteHosts, Sites, Targets, Jobs, services, ofServers, away, list] = await Promise.all([
    nodesOf('host'),
    api.json('/v1/lists/nodes', { remote: '', limit: '0' }).then(countsOf),
    nodesOf('site'),
    nodesOf('target'),
    nodesOf('job'),
    api.json('/v1/lists/services', { limit: '0' }),
    api.json('/v1/lists/services', { service: consulServiceName, limit: '0' }),
    api.json('/v1/lists/nodes', { status: 'shutdown', limit: '1000' }),
    api.json('/v1/problems'),
  ]);
  // The service `consul` stands for the servers, which have their own line.
  const Services = countsOf({
    Total: services.Total - ofServers.Total,
    Statuses: services.Statuses.map(({ Status, Count }) => ({
      Status,
      Count: Count - (ofServers.Statuses.find((each) => each.Status === Status)?.Count ?? 0),
    })),
  });
  const open = list.Problems.filter(({ Expected }) => !Expected);
  return {
    Hosts,
    RemoteHosts,
    Sites,
    Targets,
    Jobs,
    Services,
    ProblemCounts: countProblems(list),
    open,
    away,
  };
}

function countsOf({ Total, Statuses }: Counts): Counts {
  return { Total, Statuses: Statuses.filter(({ Count }) => Count > 0) };
}

/** For example `5: 1 critical, 1 shut down, 3 passing`. */
function countsText({ Total, Statuses }: Counts): string {
  const parts = Statuses.map(
    ({ Status, Count }) => `${Count} ${Status === 'shutdown' ? 'shut down' : Status}`,
  );
  return Total === 0 ? 'none' : `${Total}: ${parts.join(', ')}`;
}

/** For example `2 of 3 alive: s1 (leader), s2, s3 (failed)`. */
function serversText({ Leader, Servers, IsRemote, ConnectedTo }: ClusterStatus): string {
  if (IsRemote)
    return ConnectedTo === '' ? 'not connected' : `connected to ${ConnectedTo}; leader: ${Leader || 'none'}`;
  if (Servers.length === 0) return Leader === '' ? 'none is known' : `${Leader} (leader)`;
  const isAlive = (state: string) => state === 'alive' || state === 'suspect';
  const names = Servers.toSorted((a, b) => a.Name.localeCompare(b.Name)).map(({ Name, State }) => {
    const notes = [...(Name === Leader ? ['leader'] : []), ...(State === 'alive' ? [] : [State])];
    return notes.length === 0 ? Name : `${Name} (${notes.join(', ')})`;
  });
  const alive = Servers.filter(({ State }) => isAlive(State)).length;
  return `${alive} of ${Servers.length} alive${Leader === '' ? ', no leader' : ''}: ${names.join(', ')}`;
}
