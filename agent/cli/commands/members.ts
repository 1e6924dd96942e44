/** `rollcall members`: the gossip members of an agent, and the remote hosts. */

import { Command, Option } from 'commander';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { remoteAgentAdvice } from '../../../proto/wording/remote-advice.ts';
import { versionFromTags } from '../../gossip/runtime/member-tags.ts';
import { versionWarnings } from '../../link/servers/upgrade-status.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import type { Api } from '../http-api.ts';
import {
  addressOf,
  correctMembers,
  type ListedMember,
  memberStates,
  readRemoteHosts,
  remoteCells,
  remoteHeader,
  stateOf,
  typeOf,
  unlessRemote,
} from '../member-list.ts';
import { nodesHidden, unknownName } from '../names.ts';
import { timeOrAge } from '../output/age.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';

const withoutGossip =
  'A remote agent does not gossip, so only the remote hosts that the token may read are listed. A server lists all members.';
const notConnected =
  'this remote agent gets the members from the servers, and none has answered. `sudo rollcall doctor` shows the cause';

interface Options extends SharedOptions, WatchOptions {
  readonly site?: string;
  readonly status?: string;
}

export function command(io: Io): Command {
  return withWatch(withAgent(new Command()))
    .argument('[name]', 'only this member, or the hosts of this site')
    .option('--site <name>', 'only the hosts of this site')
    .addOption(new Option('--status <state>', 'only members in this state').choices(memberStates.slice(1)))
    .action((name: string | undefined, options: Options) =>
      watch(options, io, (screen) => show(name ?? options.site, options, screen)),
    );
}

async function show(name: string | undefined, options: Options, io: Io): Promise<void> {
  const api = apiOf(options, io, 'recovery');
  const ofGossip = await unlessRemote(api.json('/v1/agent/members').then((members) => members ?? []));
  const ofServers = apiOf(options, io).onConnectionsOf(api);
  const reading = readRemoteHosts(ofServers);
  const corrected = await correctMembers(ofGossip ?? [], reading, ofServers);
  const remote = await reading;
  if (ofGossip === null && remote === null) throw new Exit(exitFailed, notConnected);
  const all = [...corrected, ...(remote ?? [])];
  // These notes go to standard error, so that scripts can count the lines of the table.
  const note = (text: string) => io.printError(`${stripControlChars(text)}\n`);
  if (all.length === 0) await note(`rollcall: ${nodesHidden}`);
  if (ofGossip === null) await note(withoutGossip);
  if (remote === null && all.some(({ Tags }) => Tags.rc_port !== undefined))
    await note('The servers have not answered, so remote hosts are not listed.');
  const namesOf = ({ Name, Remote }: ListedMember) => (Remote?.Site ? [Name, Remote.Site] : [Name]);
  const named = all.filter((member) => name === undefined || namesOf(member).includes(name));
  if (name !== undefined && named.length === 0) throw unknownName('member', name, all.flatMap(namesOf));
  const members = named
    .filter((member) => options.site === undefined || member.Remote?.Site === options.site)
    .filter((member) => options.status === undefined || stateOf(member) === options.status)
    .toSorted((a, b) => (a.Name < b.Name ? -1 : 1));
  if (options.format === 'json') return printJson(io, members);
  await printMembers(members, io);
  for (const text of await notesOn(members, api)) await note(text);
  // The member list is most needed while no server responds, so this request may fail.
  const upgrade = await api.json('/v1/status/upgrade').catch(() => null);
  const versions = all.map((member) => ({
    name: member.Name,
    state: stateOf(member),
    version: member.Remote?.Version || versionFromTags(member.Tags),
  }));
  for (const { Message, Advice } of versionWarnings(versions, upgrade)) await note(`${Message} ${Advice}`);
}

/**
 * The columns of remote hosts come last, and only if there are such hosts, so that the other columns keep
 * their places.
 */
function printMembers(members: readonly ListedMember[], io: Io): Promise<void> {
  const hasRemote = members.some(({ Remote }) => Remote !== undefined);
  const rows = members.map((member) => [
    member.Name,
    addressOf(member),
    stateOf(member),
    typeOf(member),
    member.Tags.dc ?? '',
    buildOf(member),
    member.Tags.id ?? '',
    ...(hasRemote ? remoteCells(member, (time) => timeOrAge(time, io.display)) : []),
  ]);
  const header = [
    'Node',
    'Address',
    'State',
    'Type',
    'DC',
    'Build',
    'Id',
    ...(hasRemote ? remoteHeader : []),
  ];
  return printTable(io, header, rows, { optional: ['Id', 'Build', ...(hasRemote ? ['DC'] : [])] });
}

/** Returns a sentence for each kind of member whose row needs an explanation. */
async function notesOn(members: readonly ListedMember[], api: Api): Promise<string[]> {
  const namesOf = (test: (member: ListedMember) => unknown) =>
    joinNames(members.filter(test).map(({ Name }) => Name));
  const revoked = namesOf((member) => member.Revoked && stateOf(member) === 'alive');
  const unreachable = namesOf(({ Unreachable }) => Unreachable);
  const hasRemote = members.some(({ Remote }) => Remote !== undefined);
  const status = hasRemote ? await api.json('/v1/status/cluster').catch(() => null) : null;
  return [
    revoked &&
      `Revoked and not monitored, but still in gossip: ${revoked}. \`rollcall keyring rotate\` locks such hosts out.`,
    unreachable &&
      `Failed in gossip, but alive according to the servers: ${unreachable}. If this lasts, check the firewall there. ${remoteAgentAdvice}`,
    status?.Leader === '' ? 'The servers have no leader, so the states of remote hosts may be outdated.' : '',
  ].filter((text) => text !== '');
}

/**
 * Returns the version of a remote host, or the last part of a member's `build` tag. In rollcall the tag is
 * the compatible Consul version followed by the rollcall version. In Consul the last part is the revision.
 */
function buildOf({ Remote, Tags: { build = '' } }: ListedMember): string {
  if (Remote?.Version) return `rollcall-${Remote.Version}`;
  return build.split(':').findLast((part) => part !== '') ?? '';
}
