/** `rollcall members`: the member list of an agent. */

import { Command, Option } from 'commander';
import { formatAddress } from '../../../proto/text/address.ts';
import { joinNames } from '../../../proto/text/join-names.ts';
import { versionWarnings } from '../../doctor/versions.ts';
import type { ApiMember } from '../../http/consul/row-schemas.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import type { Api } from '../http-api.ts';
import { nodesHidden, unknownName } from '../names.ts';
import { printTable } from '../output/table.ts';
import { type Io, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';

const states = ['none', 'alive', 'leaving', 'left', 'failed'];
/** How long the list waits for a server to name the revoked hosts. The list is most needed while no server responds. */
const revokedTimeoutMs = 1_000;

export type ListedMember = ApiMember & { readonly Revoked?: true };

interface Options extends SharedOptions, WatchOptions {
  readonly status?: string;
}

export function command(io: Io): Command {
  return withWatch(withAgent(new Command()))
    .argument('[name]', 'only this member')
    .addOption(new Option('--status <state>', 'only members in this state').choices(states.slice(1)))
    .action((name: string | undefined, options: Options) =>
      watch(options, io, (screen) => show(name, options, screen)),
    );
}

async function show(name: string | undefined, options: Options, io: Io): Promise<void> {
  const api = apiOf(options, io, 'recovery');
  const all = await markRevoked((await api.json('/v1/agent/members')) ?? [], apiOf(options, io));
  if (all.length === 0) await io.printError(`rollcall: ${nodesHidden}\n`);
  const names = all.map(({ Name }) => Name);
  if (name !== undefined && !names.includes(name)) throw unknownName('member', name, names);
  const members = all
    .filter(({ Name }) => name === undefined || Name === name)
    .filter((member) => options.status === undefined || stateOf(member) === options.status)
    .toSorted((a, b) => (a.Name < b.Name ? -1 : 1));
  if (options.format === 'json') return printJson(io, members);
  const rows = members.map((member) => [
    member.Name,
    formatAddress({ host: member.Addr, port: member.Port }),
    stateOf(member),
    typeOf(member),
    member.Tags.dc ?? '',
    buildOf(member),
    member.Tags.id ?? '',
  ]);
  await printTable(io, ['Node', 'Address', 'State', 'Type', 'DC', 'Build', 'Id'], rows, {
    optional: ['Id', 'Build'],
  });
  const revoked = members.filter((member) => member.Revoked && stateOf(member) === 'alive');
  if (revoked.length > 0) {
    const hosts = stripControlChars(joinNames(revoked.map(({ Name }) => Name)));
    await io.printError(
      `Revoked and not monitored, but still in gossip: ${hosts}. \`rollcall keyring rotate\` locks such hosts out.\n`,
    );
  }
  // The member list is most needed while no server responds, so this request may fail.
  const upgrade = await api.json('/v1/status/upgrade').catch(() => null);
  const tagged = all.map((member) => ({ name: member.Name, state: stateOf(member), tags: member.Tags }));
  // These notes go to standard error, so that scripts can count the lines of the table.
  for (const { Message, Advice } of versionWarnings(tagged, upgrade))
    await io.printError(`${stripControlChars(`${Message} ${Advice}`)}\n`);
}

/** Marks the members that an operator has revoked, which gossip does not know. Marks none if no server answers. */
export async function markRevoked(members: readonly ApiMember[], api: Api): Promise<ListedMember[]> {
  const request = api
    .inBackground(AbortSignal.timeout(revokedTimeoutMs))
    .json('/v1/enrollment/revoked-members');
  const revoked = await request.then((names) => new Set(names)).catch(() => null);
  return members.map((member) => (revoked?.has(member.Name) ? { ...member, Revoked: true } : member));
}

export function stateOf(member: ApiMember): string {
  return states[member.Status] ?? String(member.Status);
}

/**
 * Returns the last part of a member's `build` tag. In rollcall the tag is the compatible Consul version followed by the
 * rollcall version. In Consul the last part is the revision.
 */
function buildOf({ Tags: { build = '' } }: ApiMember): string {
  return build.split(':').findLast((part) => part !== '') ?? '';
}

/**
 * Returns "revoked", or else "server", "agent" or '' from a member's tags. rollcall servers have the tag `rc_port`, and Consul agents have
 * the tag `role`. Plain Serf agents have neither.
 */
export function typeOf(member: ListedMember): string {
  if (member.Revoked) return 'revoked';
  if (member.Tags.rc_port !== undefined || member.Tags.role === 'consul') return 'server';
  return member.Tags.role === 'node' ? 'agent' : '';
}
