/**
 * `rollcall why NODE`: shows the evidence for the latest failure of a node, why the node was gone, and who
 * cannot reach it now.
 */

import { Command } from 'commander';
import { builtInChecks, isLivenessCheckId } from '../../../proto/schema/built-in-checks.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { about, observedAt } from '../../../proto/schema/event-time.ts';
import type { LocalEvent } from '../../../proto/schema/local-event.ts';
import { quoted } from '../../../proto/text/shell-word.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { outputText } from '../../../proto/wording/check-output.ts';
import { isFailureEvidence } from '../../../proto/wording/failure-sentence.ts';
import type { ApiCheck } from '../../api/http/consul/row-schemas.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { readLocal, searchLog } from '../events/event-client.ts';
import { type Api, HttpError } from '../http-api.ts';
import { unlessRemote } from '../member-list.ts';
import { checkNameFields, isKnownName, requireNode, warnIfHidden } from '../names.ts';
import { ago } from '../output/age.ts';
import { formatRecord } from '../output/format-event.ts';
import { agentLines, formatEvidence } from '../output/format-evidence.ts';
import { Exit, exitFailed, type Io, isTerminal, plainLines, stripControlChars } from '../terminal.ts';

const pageEvents = 20;
/**
 * The `limit` for reading the events that the agent has received by gossip. It is higher than the number of
 * events that an agent keeps, so all of them are returned.
 */
const localEventsMax = 100_000;
const kinds = ['node.failed', 'node.evidence', 'node.recovered', 'node.joined', 'node.left', 'node.reaped'];

export function command(io: Io): Command {
  return withAgent(new Command())
    .argument('<node>', 'name of the node')
    .action(async (node: string, options: SharedOptions) => {
      const api = apiOf(options, io);
      try {
        if (await hasUnrecordedFailure(api, node)) {
          return await printFromGossip(api, new Error('the servers have no leader'), node, options, io);
        }
        // Ignore errors here, so that the node's failure is shown even if its checks cannot be read.
        const checks = await api.json(`/v1/health/node/${encodeURIComponent(node)}`).catch(() => []);
        if (checks.length > 0 && !checks.some(({ CheckID }) => isLivenessCheckId(CheckID))) {
          return await printFailedCheck(api, node, options, io);
        }
        const ofSite = failingSiteChecks(checks);
        if (ofSite.length > 0) return await printSiteChecks(ofSite, options, io);
        for (const { CheckID, Type, Output } of options.format === 'json' ? [] : checks)
          if (Type === 'refused') await io.print(`${stripControlChars(`${node}/${CheckID}: ${Output}`)}\n`);
        // The liveness check has a warning while all hosts of a site are shut down.
        const warning = checks.find(
          ({ CheckID, Status }) =>
            CheckID === builtInChecks.reachability.id || (isLivenessCheckId(CheckID) && Status === 'warning'),
        );
        await printFromLog(
          await io.progress('Searching the event log', () => readHistory(api, node)),
          warning,
          node,
          options,
          io,
        );
      } catch (error) {
        if (!(error instanceof HttpError) || error.status < 500) throw error;
        await printFromGossip(api, error, node, options, io);
      }
    });
}

/**
 * Whether the cluster has no leader and gossip has reported a failure of the node. The event log may then
 * lack that failure: servers still serve the log without a leader, but cannot add to it.
 */
async function hasUnrecordedFailure(api: Api, node: string): Promise<boolean> {
  const status = await api.json('/v1/status/cluster').catch(() => null);
  if (status?.Leader !== '' || status.IsRemote) return false;
  return (await readLocal(api, { node: [node], kind: ['node.failed'] }, 1)).length > 0;
}

/**
 * Prints the latest check failure of a node that has no agent and is checked by other agents. Such a node is
 * not in gossip, so it can fail only through its checks.
 */
async function printFailedCheck(api: Api, node: string, options: SharedOptions, io: Io): Promise<void> {
  // The request fails for a node that is not a target.
  const target = await api.json(`/v1/targets/${encodeURIComponent(node)}`).catch(() => null);
  if (target?.Withheld && options.format !== 'json')
    await io.print(`${stripControlChars(target.Withheld)}.\n`);
  const isFailure = ({ To }: HealthEvent) => To === 'critical' || To === 'stale';
  const { events, logSince } = await readHistory(api, node, ['check.added', 'check.changed'], isFailure);
  const failed = events.findLast(isFailure);
  if (failed === undefined) throw noFailure(node, inLog(logSince));
  const since = events.filter(({ Offset }) => Offset > failed.Offset);
  if (options.format === 'json') return printJson(io, [failed, ...since]);
  const check = stripControlChars(`${node}/${failed.Check}`);
  await io.print(`${check} became ${failed.To} at ${whenOf(failed, io)} (event ${failed.Offset}).\n`);
  for (const line of agentLines(failed.Evidence) ?? plainLines(outputText(failed.Output)))
    await io.print(`  ${stripControlChars(line)}\n`);
  await printSince(since, io);
}

/** Returns the failing checks with `once_per_site` and their items, unless the site itself is down. */
function failingSiteChecks(checks: readonly ApiCheck[]): ApiCheck[] {
  const ids = checks.flatMap(({ CheckID, Definition }) => (Definition?.AliasNode ? CheckID : []));
  const failing = checks.filter(
    (check) => !['passing', 'pending'].includes(check.RollcallStatus ?? check.Status),
  );
  if (failing.some(({ CheckID }) => isLivenessCheckId(CheckID))) return [];
  return failing.filter(({ CheckID, Definition }) =>
    ids.some((id) => id === (Definition?.ItemOf ?? CheckID)),
  );
}

async function printSiteChecks(checks: readonly ApiCheck[], options: SharedOptions, io: Io): Promise<void> {
  if (options.format === 'json') return printJson(io, checks);
  for (const check of checks) {
    const { Node, CheckID, LastChange, Output } = check;
    await io.print(
      `${stripControlChars(`${Node}/${CheckID}`)} became ${check.RollcallStatus ?? check.Status} at ${LastChange}.\n`,
    );
    for (const line of plainLines(outputText(Output))) await io.print(`  ${line}\n`);
  }
}

/** Throws `Exit` with the right commands if the name is that of a service or check, and not of a node. */
async function refuseServiceOrCheck(api: Api, name: string): Promise<void> {
  if (!name.includes('/') && !(await isKnownName(api, checkNameFields, name))) return;
  if (await isKnownName(api, ['Node'], name)) return;
  const word = quoted(name);
  const text = `${name} is not a host. For a service or check, \`rollcall history ${word}\` shows when it failed, and \`rollcall checks ${word}\` shows its output`;
  throw new Exit(exitFailed, stripControlChars(text));
}

function inLog(logSince: string): string {
  return `in the event log${logSince && `, which begins at ${logSince}`}`;
}

async function printFromLog(
  { events, logSince }: NodeEvents,
  warning: ApiCheck | undefined,
  node: string,
  options: SharedOptions,
  io: Io,
): Promise<void> {
  const failed = events.findLast((event) => event.Kind === 'node.failed');
  if (warning !== undefined && options.format !== 'json')
    await io.print(`Warning since ${warning.LastChange}: ${stripControlChars(warning.Output)}\n`);
  if (failed === undefined) {
    // Also show the node's last return from a reboot or restart. That is not a failure, but a user who asks
    // why a node was gone probably wants to know about it.
    const returned = events.findLast(({ To, Output }) => To === 'alive' && Output !== '');
    const found = [returned, warning].filter((each) => each !== undefined);
    if (found.length > 0 && options.format === 'json') return printJson(io, found);
    if (returned !== undefined) {
      const when = `${whenOf(returned, io)} (event ${returned.Offset})`;
      await io.print(`There is no failure of ${stripControlChars(node)} ${inLog(logSince)}.\n`);
      await io.print(`It returned at ${when}.\n  ${stripControlChars(returned.Output)}\n`);
    }
    if (found.length > 0) return;
    await refuseServiceOrCheck(apiOf(options, io), node);
    if (!(await requireNode(apiOf(options, io), node))) await warnIfHidden(apiOf(options, io), io);
    throw noFailure(node, inLog(logSince));
  }
  const evidence = events.filter(
    (event) => event === failed || (event.Kind === 'node.evidence' && event.Ref === failed.Offset),
  );
  const since = events.filter(({ Kind, Offset, Ref }) =>
    Kind === 'session.ended' ? Ref === failed.Offset : Offset > failed.Offset && Kind !== 'node.evidence',
  );
  if (options.format === 'json') return printJson(io, [...evidence, ...since, ...(warning ? [warning] : [])]);
  const returned = failed.Cause === 'late' ? since.find(({ To }) => To === 'alive') : undefined;
  const what = returned ? goneText(failed, returned) : `was declared failed at ${whenOf(failed, io)}`;
  await io.print(`${stripControlChars(node)} ${what} (event ${failed.Offset}).\n`);
  if (failed.Estimate !== undefined) {
    const { Earliest, Latest } = failed.Estimate;
    await io.print(`  The exact time is not known. It went down between ${Earliest} and ${Latest}.\n`);
  }
  for (const event of evidence.filter(hasEvidence))
    await io.print(formatEvidence(event.Evidence, io.display));
  // The output of a site's failure names its hosts.
  if (failed.Cause === 'leave' || (isFailureEvidence(failed.Evidence) && failed.Evidence.Site === node))
    await io.print(`  ${stripControlChars((evidence.at(-1) ?? failed).Output)}\n`);
  else if (!evidence.some(hasEvidence))
    await io.print(
      returned
        ? '  The servers had no leader then, and logged this afterwards.\n'
        : '  The event log has no evidence for it.\n',
    );
  await printSince(since, io);
}

/**
 * Prints the failure from this agent's gossip events, for when the event log is unavailable. Evidence is
 * available only on the agent that declared the failure.
 */
async function printFromGossip(
  api: Api,
  reason: Error,
  node: string,
  options: SharedOptions,
  io: Io,
): Promise<void> {
  const events = await unlessRemote(readLocal(api, { node: [node], kind: ['node.*'] }, localEventsMax));
  if (events === null) throw reason;
  const at = events.findLastIndex((event) => event.Kind === 'node.failed');
  const failed = events[at];
  if (failed === undefined) {
    await requireNode(api, node);
    throw noFailure(node, `among the gossip events of this agent; the event log: ${reason.message}`);
  }
  if (options.format === 'json') return printJson(io, events.slice(at));
  await io.print(`The event log cannot be read (${reason.message}). This agent received by gossip:\n`);
  await io.print(`${stripControlChars(node)} was declared failed at ${whenOf(failed, io)}.\n`);
  await io.print(
    hasEvidence(failed)
      ? formatEvidence(failed.Evidence, io.display)
      : '  Another agent declared the failure and has the evidence.\n',
  );
  await printSince(events.slice(at + 1), io);
}

function hasEvidence({ Evidence }: HealthEvent | LocalEvent): boolean {
  return isFailureEvidence(Evidence) ? Evidence.Reason !== 'unknown' : Evidence !== null;
}

async function printSince(events: readonly (HealthEvent | LocalEvent)[], io: Io): Promise<void> {
  if (events.length > 0) await io.print('Since then:\n');
  for (const event of events)
    await io.print(`${formatRecord(event, { display: io.display, isLive: false })}\n`);
}

/**
 * Returns the full time of the event, so that it can be compared with the times in the evidence. On a
 * terminal, the age follows.
 */
function whenOf(event: HealthEvent | LocalEvent, { display }: Io): string {
  const time = observedAt(event);
  return isTerminal(display) ? `${time}, ${ago(time)}` : time;
}

function goneText(failed: HealthEvent, returned: HealthEvent): string {
  const [from, to] = [observedAt(failed), observedAt(returned)];
  // An agent that could not save when it stopped is logged as gone at the moment of its return.
  if (from === to) return `was gone until ${to}`;
  const length = durationText(Date.parse(to) - Date.parse(from));
  return `was gone from ${about(failed.Estimate)}${from} to ${to}, for ${about(failed.Estimate)}${length}`;
}

function noFailure(node: string, where: string): Exit {
  return new Exit(exitFailed, `no failure of ${stripControlChars(node)} ${where}`);
}

interface NodeEvents {
  /** The events of the node, oldest first. They reach back at least to the latest failure. */
  readonly events: readonly HealthEvent[];
  /** The time of the oldest event in the log, if no failure was found; '' if no event has been deleted. */
  readonly logSince: string;
}

async function readHistory(
  api: Api,
  node: string,
  kind = [...kinds, 'session.ended'],
  isFailure = ({ Kind }: HealthEvent): boolean => Kind === 'node.failed',
): Promise<NodeEvents> {
  const events: HealthEvent[] = [];
  let logSince = '';
  for await (const { Events, Since } of searchLog(api, { node: [node], kind }, pageEvents)) {
    events.push(...Events.map(({ Event }) => Event));
    logSince = Since;
    if (Events.some(({ Event }) => isFailure(Event))) break;
  }
  return { events: events.reverse(), logSince };
}
