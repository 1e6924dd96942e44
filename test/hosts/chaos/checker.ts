/**
 * Compares what has really failed in a run with what the subscribers and the webhook were told. The checker
 * is a pure function of the saved files, and imports nothing of rollcall.
 */
import {
  type Report,
  readEvents,
  readProblemEvents,
  readStateEvents,
  readWebhook,
  type Violation,
} from './reports.ts';
import type { SavedRun } from './saved-run.ts';
import { type Channel, type Failure, realFailures } from './truth.ts';

export interface Result {
  /** The lines to quote, with each violation. */
  readonly summary: string;
  readonly violations: readonly Violation[];
}

export function check(run: SavedRun): Result {
  const { setup, faults, deliveries, endedMs, lastOffset } = run;
  const { events, violations } = readEvents(run);
  const webhook = readWebhook(deliveries);
  const readings = [
    ['state events', readStateEvents(events)],
    ['problem events', readProblemEvents(events)],
    ['webhook', webhook],
  ] as const;
  const timeOf = (atMs: number) => `${Math.round((atMs - setup.startedMs) / 1000)} s`;
  const results = readings.map(([channel, reading]) => {
    const { found, line } = compare(channel, realFailures(run, channel), reading.reports, timeOf, endedMs);
    for (const each of [...reading.violations, ...found])
      violations.push({ ...each, text: `${channel}: ${each.text}` });
    return line;
  });
  violations.sort((a, b) => a.atMs - b.atMs);

  const kinds = [...new Set(faults.map(({ kind }) => kind))].sort();
  const counts = kinds.map((kind) => {
    const count = faults.filter((fault) => fault.kind === kind).length;
    return `${count} ${kind === 'upgrade' ? 'upgraded host' : kind}${count === 1 ? '' : 's'}`;
  });
  const elections = events.filter(({ Kind }) => Kind === 'leader.elected').length;
  const lines = [
    `Seed ${setup.seed}: ${setup.servers.length} servers and ${setup.clients.length} clients for ${Math.round((endedMs - setup.startedMs) / 60_000)} minutes.`,
    ...(lastOffset === null
      ? ['The run has ended early. What was not yet due at its end is not checked.']
      : []),
    `Faults: ${counts.join(', ')}.`,
    `The subscribers got ${events.length} events, with ${elections} elections. The webhook got ${deliveries.length - webhook.repeated} notifications, and ${webhook.repeated} repetitions with the same key.`,
    ...results,
    `Violations: ${violations.length}`,
    ...violations.map(
      ({ rule, atMs, text }) =>
        `  ${timeOf(atMs)} (${new Date(atMs).toISOString().slice(11, 19)} UTC), ${rule}: ${text}`,
    ),
  ];
  return { summary: lines.join('\n'), violations };
}

/** `reports` and `failures` are in the order of their beginnings. */
function compare(
  channel: Channel,
  failures: readonly Failure[],
  reports: readonly Report[],
  timeOf: (atMs: number) => string,
  endedMs: number,
) {
  const found: Violation[] = [];
  const describe = ({ subject, cause, fromMs, repairBeganMs }: Failure) =>
    `${subject} (${cause} from ${timeOf(fromMs)} to ${timeOf(repairBeganMs)})`;

  // Each report needs a real failure of its own, and must end when the subject has been healthy for long
  // enough.
  const unused = new Set(failures);
  for (const report of reports) {
    const { subject, openedMs, closedMs, source } = report;
    const violate = (rule: Violation['rule'], text: string, atMs = openedMs) =>
      found.push({ rule, atMs, text: `${source} ${text}` });
    const failuresAt = (atMs: number) =>
      failures.filter((each) => each.subject === subject && each.fromMs <= atMs && atMs <= each.overMs);
    const candidates = failuresAt(openedMs);
    const own = candidates.find((each) => unused.has(each));
    if (own !== undefined) unused.delete(own);
    if (candidates.length === 0) violate('false', `says that ${subject} fails, which was healthy`);
    else if (own === undefined) violate('doubled', `tells again of ${describe(candidates.at(-1)!)}`);

    // The report may stay open from one failure to the next, if the end of the first was not due yet.
    let overMs = openedMs;
    while (failuresAt(overMs + 1).length > 0)
      overMs = Math.max(...failuresAt(overMs + 1).map((each) => each.overMs));
    if (candidates.length > 0 && overMs < Math.min(closedMs, endedMs))
      violate(
        'not resolved',
        closedMs > endedMs ? 'is open at the end' : `ends only at ${timeOf(closedMs)}`,
        overMs,
      );
  }

  // Each lasting failure needs a report that begins in time, and does not end before the repair.
  const lasting = failures.filter(({ dueMs }) => dueMs !== null && dueMs <= endedMs);
  const delaysMs: number[] = [];
  let told = 0;
  for (const failure of lasting) {
    const { subject, fromMs, repairBeganMs } = failure;
    const dueMs = failure.dueMs!;
    const inTime = reports.filter(
      (each) => each.subject === subject && each.openedMs <= dueMs && each.closedMs >= fromMs,
    );
    const report = inTime.find(({ closedMs }) => closedMs >= repairBeganMs);
    const early = inTime.findLast(({ openedMs }) => openedMs >= fromMs);
    if (report !== undefined) {
      told++;
      // The delay of the other failures is mostly the length of a fault, such as a power cut of all servers.
      if (dueMs <= repairBeganMs) delaysMs.push(Math.max(0, report.openedMs - fromMs));
    } else if (early !== undefined)
      found.push({
        rule: 'ended early',
        atMs: early.closedMs,
        text: `${early.source} ends during ${describe(failure)}`,
      });
    else found.push({ rule: 'lost', atMs: dueMs, text: `nothing was told in time of ${describe(failure)}` });
  }

  delaysMs.sort((a, b) => a - b);
  const seconds = (ms = 0) => `${Math.round(ms / 1000)} s`;
  const delays =
    delaysMs.length === 0
      ? ''
      : ` (delay of the ${delaysMs.length} due before the repair: median ${seconds(delaysMs[delaysMs.length >> 1])}, at most ${seconds(delaysMs.at(-1))})`;
  const open = reports.filter(({ closedMs }) => closedMs > endedMs).length;
  const line = `${channel}: ${told} of ${lasting.length} lasting failures told${delays}; ${reports.length} reports in all, ${open} open at the end.`;
  return { found, line };
}
