/**
 * `rollcall force-leave NODE`: tells the cluster to stop expecting a failed or stopped node back, and sets
 * its state to "left". `--prune` also removes it from the member list.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { isRecord } from '../../../proto/encoding/type-guards.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { remoteAgentAdvice } from '../../../proto/wording/remote-advice.ts';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { apiOf, authorName, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { type Api, HttpError, pathSegment } from '../http-api.ts';
import { readUnreachable, stateOf } from '../member-list.ts';
import { anyEquals, findMember, memberNames, similarNames, unknownName } from '../names.ts';
import { Exit, exitFailed, type Io, stripControlChars } from '../terminal.ts';

const statusAlive = 1;
const statusLeaving = 2;
const confirmationMs = 4_000;
const pollMs = 500;

interface Options extends SharedOptions {
  readonly prune?: boolean;
  readonly revoke?: boolean;
}

export function command(io: Io): Command {
  return withAgent(new Command())
    .argument('<node>', 'name of the member')
    .option('--prune', 'remove the member from the member list')
    .option(
      '--revoke',
      'remove an enrolled host even if it is alive: revoke its certificate and tokens, and delete its services, checks and silences; also works for a name that the servers do not know',
    )
    .action(async (node: string, options: Options) => {
      const query = { ...(options.prune && { prune: '' }), ...(options.revoke && { revoke: '' }) };
      const api = apiOf(options, io);
      if (!options.revoke && (await runsUnreachable(api, node)))
        throw new Exit(exitFailed, `${stillAlive(node)}. ${remoteAgentAdvice}`);
      const silencesBefore = await readSilences(api);
      const answer = await api
        .put(`/v1/agent/force-leave/${pathSegment(node)}`, { ...query, by: await authorName(api, io) })
        .catch(async (error) => {
          // The servers may know a node that this agent does not list, and refuse for another reason.
          if (error instanceof HttpError && error.errorCode !== 'NOT_FOUND') throw error;
          const names = (await similarNames(api, ['Node'], node)) ?? (await memberNames(api));
          throw names === undefined || names.includes(node) ? error : unknownName('node', node, names);
        });
      const result = tryParseJson(answer);
      const isRevoked = isRecord(result) && result.Revoked === true;
      const isNameOnly = isRecord(result) && result.NameOnly === true;
      if (options.revoke && !isRevoked)
        await io.printError(`${stripControlChars(node)} is not enrolled, or is revoked already.\n`);
      // Ignore errors after a revocation: this command's own token may have belonged to the revoked node.
      const members = await api
        .json('/v1/agent/members', { filter: anyEquals(['Name'], node) })
        .catch((error) => {
          if (!isRevoked) throw error;
        });
      const status = members?.find(({ Name }) => Name === node)?.Status;
      const isAlive = status === statusAlive || status === statusLeaving;
      const name = stripControlChars(node);
      if (isAlive && !isRevoked && !options.revoke) throw new Exit(exitFailed, stillAlive(node));
      const silences = silenceLines(node, silencesBefore, await readSilences(api));
      if (silences.length > 0) await io.printError(`${silences.map(stripControlChars).join('\n')}\n`);
      if (options.format === 'json')
        return printJson(io, {
          Node: node,
          Pruned: options.prune === true,
          ...(isRevoked && { Revoked: true }),
          ...(isNameOnly && { NameOnly: true }),
        });
      if (isNameOnly) return reportRevokedName(api, node, io);
      if (isRevoked) {
        const running = `Its agent stays a gossip member while it has the gossip key: stop or block it, and see docs/how-to/protect-against-a-stolen-host.md.\n`;
        return io.print(
          `The certificate and the tokens of ${name} are revoked, and the catalog has no services or checks of it.\n${isAlive ? running : ''}`,
        );
      }
      const gone = options.prune ? 'was removed' : 'has left';
      await io.print(`${name} ${isAlive ? 'is alive in gossip' : gone}.\n`);
    });
}

/**
 * Whether gossip lists the host as failed although the servers hear it, as behind NAT. The agent would remove
 * such a host. The servers record a real failure a few seconds after gossip, so this waits for them.
 */
async function runsUnreachable(api: Api, node: string): Promise<boolean> {
  const member = await findMember(api, node);
  if (member === undefined || stateOf(member) !== 'failed') return false;
  for (let waitedMs = 0; (await readUnreachable(api, [node])).has(node); waitedMs += pollMs) {
    if (waitedMs >= confirmationMs) return true;
    await pause(pollMs);
  }
  return false;
}

/** Returns the silences that are not over, or null if they cannot be read, as with a token that was just revoked. */
function readSilences(api: Api): Promise<readonly ApiSilence[] | null> {
  return api
    .json('/v1/silences')
    .then((all) => all.filter(({ ActiveUntil, Next }) => ActiveUntil !== '' || Next !== ''))
    .catch(() => null);
}

/** Says which silences have ended with the host, and which apply to the next host with its name. */
function silenceLines(
  node: string,
  before: readonly ApiSilence[] | null,
  after: readonly ApiSilence[] | null,
): string[] {
  if (before === null || after === null) return [];
  const textOf = ({ ID, Maintenance, Cron, Reason }: ApiSilence) =>
    `the ${Cron ? 'repeating ' : ''}${Maintenance ? 'maintenance' : 'silence'} ${ID} (${Reason})`;
  const ended = before.filter(({ ID }) => !after.some((each) => each.ID === ID));
  const kept = after.filter(({ Node }) => Node.toLowerCase() === node.toLowerCase());
  return [
    ...ended.map((each) => `Ended ${textOf(each)}.`),
    ...kept.map((each) => `Kept ${textOf(each)}, which also applies to a new host named ${node}.`),
  ];
}

/** The name may be mistyped, and the operator must not believe that a stolen host is locked out then. */
async function reportRevokedName(api: Api, node: string, io: Io): Promise<void> {
  await io.print(
    `No host is enrolled as ${stripControlChars(node)}, so only the name is revoked: a host of exactly that name needs a join token to return.\n`,
  );
  const names = await similarNames(api, ['Node'], node);
  if (names !== undefined && !names.includes(node))
    await io.printError(`Check the spelling: ${unknownName('node', node, names).message}\n`);
}

function stillAlive(node: string): string {
  return `${stripControlChars(node)} is alive and was not removed. Run \`sudo rollcall leave\` on that host. For an enrolled client host on which you cannot log in, add --revoke`;
}
