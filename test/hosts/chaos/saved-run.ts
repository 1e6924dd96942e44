/**
 * The files of a run, which are all that the checker knows. Each file has one JSON value on each line.
 *
 * All times are Unix milliseconds of this machine, taken by the driver or by the receiver. The checker uses
 * no time that rollcall has written, because the run makes the clocks of the agents wrong.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';

export interface Setup {
  readonly seed: number;
  readonly startedMs: number;
  readonly servers: readonly string[];
  /** Each client host runs a subscriber, and the service `shop-HOST` with the check `service:shop-HOST`. */
  readonly clients: readonly string[];
  /** A cron job is late this long after its last report. */
  readonly jobLateAfterMs: number;
}

/**
 * Something that the driver did and undid. It was surely in effect from `doneMs` to `repairBeganMs`, and at
 * most from `beganMs` to `repairedMs`.
 */
export interface Fault {
  readonly kind: 'kill' | 'power cut' | 'split' | 'clock step' | 'service failure' | 'job pause' | 'upgrade';
  /** The hosts, or the cron job. For a split, the hosts on the side that has no majority of the servers. */
  readonly names: readonly string[];
  /** For people, such as `the leader` or `+3600 s`. */
  readonly note: string;
  readonly beganMs: number;
  readonly doneMs: number;
  readonly repairBeganMs: number;
  readonly repairedMs: number;
}

/** One attempt of a cron job to report a success. */
export interface JobReport {
  readonly job: string;
  /** The host whose agent got the request. */
  readonly host: string;
  readonly sentMs: number;
  readonly answeredMs: number;
  /** 200 if the leader has the report, 202 if the agent has stored it, and 0 without an answer. */
  readonly status: number;
}

/** The fields of an event that the checker reads. */
export interface LogEvent {
  readonly Offset: number;
  readonly Kind: string;
  readonly Node: string;
  readonly ServiceName: string;
  readonly Check: string;
  readonly From: string;
  readonly To: string;
  readonly Ref: number;
  readonly Output: string;
  readonly Evidence?: unknown;
}

/** A line that `rollcall events` has printed. */
export interface Received {
  readonly atMs: number;
  readonly record: LogEvent | { readonly Position: number } | { readonly Gap: unknown };
}

/** A request to the webhook. */
export interface Delivery {
  readonly atMs: number;
  readonly body: {
    readonly Key: string;
    readonly Incident: string;
    readonly Number: number;
    readonly Kind: string;
    readonly Title: string;
    readonly Alerts: readonly (Pick<LogEvent, 'Node' | 'ServiceName' | 'Check'> & {
      readonly Resolved: string;
    })[];
  };
}

/** How far the files of a run are complete. */
export interface Progress {
  /** The checker ignores what has happened later. */
  readonly endedMs: number;
  /**
   * The offset that each server and subscriber must have reached. Null if the run has not reached its planned
   * end.
   */
  readonly lastOffset: number | null;
}

export interface SavedRun extends Progress {
  readonly setup: Setup;
  readonly faults: readonly Fault[];
  readonly jobReports: readonly JobReport[];
  readonly deliveries: readonly Delivery[];
  /** What the subscriber on each client host has printed, by the name of the host. */
  readonly subscribers: Readonly<Record<string, readonly Received[]>>;
  /** The event log of each server at the end, by the name of the server. */
  readonly logs: Readonly<Record<string, readonly LogEvent[]>>;
}

interface Lines {
  setup: Setup;
  /** The driver adds a line for each time of a fault that it learns. */
  faults: Partial<Fault> & Pick<Fault, 'kind' | 'names' | 'note' | 'beganMs'>;
  'job-reports': JobReport;
  webhook: Delivery;
  progress: Progress;
  [subscriber: `subscriber-${string}`]: Received;
  [log: `events-${string}`]: LogEvent;
}

/** Adds a line to a file of the run at once, so that an interrupted run leaves what it has seen. */
export function save<Name extends keyof Lines>(folder: string, name: Name, line: Lines[Name]): void {
  appendFileSync(`${folder}/${name}.ndjson`, `${JSON.stringify(line)}\n`);
}

/** Returns the lines of a file of the run. A missing file has none. */
function load<Name extends keyof Lines>(folder: string, name: Name): Lines[Name][] {
  const path = `${folder}/${name}.ndjson`;
  // The last line is empty, or a subscriber was still writing it.
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
  return lines.map((line) => JSON.parse(line));
}

/**
 * Returns the run up to `progress`, by default as far as it was saved. Throws if the run has ended before it
 * could save anything.
 */
export function readRun(folder: string, progress = load(folder, 'progress').at(-1)): SavedRun {
  const [setup] = load(folder, 'setup');
  if (setup === undefined || progress === undefined)
    throw new Error(`There is nothing to check in ${folder}, because the run has ended before its faults.`);
  const { endedMs } = progress;
  const untilEnd = <Line extends { atMs: number }>(lines: Line[]) =>
    lines.filter(({ atMs }) => atMs <= endedMs);
  // A fault that was not repaired lasts until the end.
  const atMost = (ms = endedMs) => Math.min(ms, endedMs);
  const newestLines = new Map(
    load(folder, 'faults').map((line) => [`${line.beganMs} ${line.kind} ${line.names}`, line]),
  );
  const faults = [...newestLines.values()]
    .filter(({ beganMs }) => beganMs <= endedMs)
    .map((line) => ({
      ...line,
      doneMs: atMost(line.doneMs),
      repairBeganMs: atMost(line.repairBeganMs),
      repairedMs: atMost(line.repairedMs),
    }));
  return {
    ...progress,
    setup,
    faults,
    jobReports: load(folder, 'job-reports').filter(({ sentMs }) => sentMs <= endedMs),
    deliveries: untilEnd(load(folder, 'webhook')),
    subscribers: Object.fromEntries(
      setup.clients.map((name) => [name, untilEnd(load(folder, `subscriber-${name}`))]),
    ),
    logs: Object.fromEntries(setup.servers.map((name) => [name, load(folder, `events-${name}`)])),
  };
}
