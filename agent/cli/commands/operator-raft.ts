/** `rollcall operator raft …`. The servers reject changes that would lose the quorum. */

import type { Command } from 'commander';
import { suggest } from '../../../proto/wording/suggest.ts';
import type { RaftServer } from '../../api/http/consul/operator-schemas.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';

interface ListOptions extends SharedOptions, WatchOptions {
  readonly stale?: boolean;
}

export function addRaftCommands(raft: Command, io: Io): void {
  withWatch(withAgent(raft.command('list-peers')))
    .description('List the servers in the Raft configuration.')
    .option('--stale', 'read from any server, also without a leader')
    .action((options: ListOptions) => watch(options, io, (screen) => list(options, screen)));
  withAgent(raft.command('remove-peer'))
    .description('Remove a dead server from the Raft configuration.')
    .argument('<server>', 'name, id or address of the server')
    .addHelpText('after', '\nA running server would join again: use `rollcall leave` on its host instead.')
    .action(async (server: string, options: SharedOptions) => {
      const { ID, Node } = await find(server, options, io);
      await apiOf(options, io).delete('/v1/operator/raft/peer', { id: ID });
      await done(options, io, { Removed: ID }, `Removed ${Node} from the Raft configuration.`);
    });
  withAgent(raft.command('add-voter'))
    .description(
      'Make a non-voting server a voter now, without waiting until it has been stable for 10 seconds.',
    )
    .argument('<server>', 'name, id or address of the server')
    .action(async (server: string, options: SharedOptions) => {
      const { ID, Node } = await find(server, options, io);
      await apiOf(options, io).put('/v1/operator/raft/voter', { id: ID });
      await done(options, io, { Voter: ID }, `Promoted ${Node} to voter.`);
    });
  withAgent(raft.command('transfer-leader'))
    .description('Transfer leadership to another server.')
    .argument('[server]', 'name, id or address; default: the most up-to-date voter')
    .action(async (server: string | undefined, options: SharedOptions) => {
      const id = server === undefined ? undefined : (await find(server, options, io)).ID;
      await apiOf(options, io).put('/v1/operator/raft/transfer-leader', { id });
      const leader = (await servers(options, io)).find((each) => each.Leader);
      await done(
        options,
        io,
        { Leader: leader?.ID ?? '' },
        `${leader?.Node ?? 'Another server'} is the leader.`,
      );
    });
}

async function list(options: ListOptions, io: Io): Promise<void> {
  const found = await servers(options, io);
  if (options.format === 'json') return printJson(io, found);
  const hasLeader = found.some(({ Leader }) => Leader);
  const rows = found.map(({ ID, Node, Address, Leader, Voter, Problem }) => [
    Node,
    ID,
    Address,
    Leader ? 'leader' : (Problem ?? (hasLeader ? 'follower' : 'no leader')),
    String(Voter),
  ]);
  await printTable(io, ['Node', 'ID', 'Address', 'State', 'Voter'], rows, { optional: ['ID'] });
  for (const text of found.flatMap(({ Warnings = [] }) => Warnings))
    await io.print(`Warning: ${stripControlChars(text)}\n`);
  if (!hasLeader) await io.print(`${stripControlChars(noLeaderAdvice(found))}\n`);
}

function noLeaderAdvice(all: readonly RaftServer[]): string {
  const voters = all.filter(({ Voter }) => Voter);
  const down = voters.filter(({ Problem }) => Problem !== undefined).map(({ Node }) => Node);
  const [running, needed] = [voters.length - down.length, Math.floor(voters.length / 2) + 1];
  const start = `There is no leader. Running voters: ${running} of ${voters.length}; needed: ${needed}.`;
  return running >= needed
    ? `${start} If an election does not end within seconds, run \`rollcall doctor\` on each server.`
    : `${start} Start ${down.join(', ')}. If they are lost for good, see \`rollcall operator recover --help\`.`;
}

async function servers(options: ListOptions, io: Io): Promise<readonly RaftServer[]> {
  const query = options.stale ? { stale: '' } : {};
  const path = '/v1/operator/raft/configuration';
  return (await apiOf(options, io).json(path, query)).Servers;
}

async function find(server: string, options: SharedOptions, io: Io): Promise<RaftServer> {
  const all = await servers(options, io);
  const found = all.filter(({ ID, Node, Address }) => [ID, Node, Address].includes(server));
  if (found.length === 1) return found[0]!;
  const names = all.map(({ Node }) => Node);
  const reason = found.length === 0 ? 'is not a server' : 'matches several servers: give the id';
  const near = found.length === 0 ? suggest(server, names) : undefined;
  const hint = near === undefined ? '' : `: did you mean "${near}"?`;
  throw new Exit(exitFailed, stripControlChars(`${server} ${reason} (servers: ${names.join(', ')})${hint}`));
}

async function done(options: SharedOptions, io: Io, value: unknown, sentence: string): Promise<void> {
  if (options.format === 'json') return printJson(io, value);
  await io.print(`${stripControlChars(sentence)}\n`);
}
