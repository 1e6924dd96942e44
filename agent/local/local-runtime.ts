/**
 * Loads this host's services and checks, with their saved state, from the data directory, and saves them
 * again at intervals.
 */

import { basename } from 'node:path';
import { CheckRunner } from '../../checks/runner.ts';
import { lastingPartOf, type SavedCheck } from '../../checks/saved-check.ts';
import { ttlGraceMsMax } from '../../checks/ttl-deadline.ts';
import type { CheckTypes } from '../../checks/types/check-type.ts';
import { ExpectedError } from '../../proto/errors.ts';
import type { Clock, Disk, Random, StoredValue, Timer } from '../../proto/runtime/host.ts';
import type { Logger } from '../../proto/runtime/logger.ts';
import type { DataFolder } from '../../proto/runtime/store/data-dir.ts';
import { every } from '../../proto/runtime/tasks/tasks.ts';
import { isMaintenanceId } from '../../proto/schema/built-in-checks.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import type { JournalDraft } from '../../proto/schema/journal.ts';
import { durationText } from '../../proto/time/duration.ts';
import type { AgentConfig } from '../config/agent-config.ts';
import type { DefinitionChange } from '../config/reload/config-diff.ts';
import type { RefusedRecord } from '../link/journal/batch-sender.ts';
import { Journal } from '../link/journal/journal.ts';
import { LocalServices, type LocalServicesPorts, type LocalSettings } from './local-services.ts';
import { LocalState, type PersistedRows } from './local-state.ts';
import { MaintCommands, type MaintPorts } from './maint-commands.ts';
import type { SavedMaintenance } from './maintenance.ts';
import { PersistedValues } from './persisted-values.ts';
import { type ApiRegistrations, Registrations } from './registrations.ts';
import { Repairs } from './repair/repairs.ts';
import { JournalReplay, reconcileCheckStates } from './restore-state.ts';
import { readValues, writeValues } from './value-file.ts';
import { ValueSaver } from './value-saver.ts';

/**
 * How often the check states are saved. A crash loses the success and failure counts since the last save. It
 * loses no status change, because each change is also written to the journal, the agent's on-disk queue of
 * changes for the servers.
 */
const saveMs = 15_000;
/** The same while only outputs and times change, which the next run of each check replaces anyway. */
const idleSaveMs = 30 * 60_000;
/** Minimum time between two additional saves for the reports of TTL checks. */
const extraSaveMs = 1_000;
/**
 * Limits for the file that keeps changes of this agent that the servers refused: how many of the newest
 * changes are kept, and how many characters of each.
 */
const refusedRecordsMax = 16;
const refusedLengthMax = 8_192;

/** Advice for the operator when a state file was damaged, keyed by file name. */
const adviceByFile: Readonly<Record<string, string>> = {
  'registrations.state.json':
    ' Services and checks that were registered over the HTTP API are no longer monitored: register them again.',
  'maintenance.state.json': ' Maintenance mode has ended: enable it again if it is needed.',
  'applied.state.json': ' Fleet checks and targets are not checked until a server answers.',
  'acl-tokens.state.json': ' Tokens that were set over the HTTP API are lost: set them again.',
};

export interface LocalRuntimePorts {
  readonly config: AgentConfig;
  readonly disk: Disk;
  /** See `AgentHost.directDisk`. */
  readonly directDisk?: Disk | undefined;
  readonly folder: DataFolder;
  readonly clock: Clock;
  readonly random: Random;
  /** See `AgentHost.bootId`. */
  readonly bootId?: string | null | undefined;
  /** See `AgentHost.suspendedMs`. */
  readonly suspendedMs?: (() => number) | undefined;
  readonly logger: Logger;
  readonly checkTypes: CheckTypes;
  /** Whether many hosts have failed, see `LocalServicesPorts.isOutage`. Default: never. */
  readonly isOutage?: () => Promise<boolean>;
  readonly isShuttingDown?: LocalServicesPorts['isShuttingDown'];
  readonly accessOf?: LocalServicesPorts['accessOf'];
  readonly askTimeLeft?: LocalServicesPorts['askTimeLeft'];
  /** Asks the servers for turns. Default: there are no servers. */
  readonly rpc?: MaintPorts['rpc'];
}

interface Opened {
  readonly store: PersistedValues;
  readonly rows: StoredValue<PersistedRows>;
  readonly journal: Journal;
  /** Services and checks before the restart. */
  readonly found: PersistedRows;
}

export class LocalRuntime {
  readonly store: PersistedValues;
  readonly journal: Journal;
  readonly state: LocalState;
  readonly services: LocalServices;
  readonly works: MaintCommands;
  readonly repairs: Repairs;
  readonly valueSaver: ValueSaver;
  readonly #ports: LocalRuntimePorts;
  readonly #clock: Clock;
  readonly #rows: StoredValue<PersistedRows>;
  readonly #states: StoredValue<readonly SavedCheck[]>;
  readonly #refused: StoredValue<readonly unknown[]>;
  readonly #logger: Logger;
  readonly #stopping = new AbortController();
  #keepsResults = true;
  /**
   * Version of the services and checks that were saved last, used to skip the write when nothing has changed.
   */
  #rowsVersion = '';
  #extraSave: Timer | null = null;
  #nextExtraSaveMs = 0;
  #nextIdleSaveMs = 0;
  #savedPart = '';
  /** Stays true while the disk hangs. The next save then reports that disk. */
  #isProbing = false;
  readonly #hasCron = (id: string) => Boolean(this.services.runner.view(id)?.definition.cron);

  constructor(ports: LocalRuntimePorts, { store, rows, journal, found }: Opened) {
    const { config, clock, checkTypes, logger } = ports;
    const registrations = new Registrations(store.value<ApiRegistrations>('registrations'));
    this.store = store;
    this.journal = journal;
    this.#ports = ports;
    this.#clock = clock;
    this.#rows = rows;
    this.#logger = logger;
    this.valueSaver = new ValueSaver(clock, async (failed) => {
      const series = this.services.running.values.save(failed);
      if (series.length > 0) await writeValues(ports, series);
      return series.length;
    });
    this.#refused = store.value('refused-records');
    this.#states = store.value<readonly SavedCheck[]>('checks');
    const savedBootId = rows.read()?.bootId;
    // A host without services has nothing to keep out of DNS, and needs no events for that.
    const hasRebooted = found.services.length > 0 && (savedBootId ?? ports.bootId) !== ports.bootId;
    this.state = new LocalState(
      { wallMs: () => clock.wallMs(), record: (draft) => this.record(draft) },
      found,
    );
    this.services = new LocalServices({
      node: config.nodeName,
      clock,
      state: this.state,
      registrations,
      maintenance: store.value<SavedMaintenance>('maintenance'),
      onDropped: (id, reason) =>
        logger.warn(`removed check ${id}, which an API client had registered: ${reason}`),
      onMaintenanceOff: (service) => this.works.endTimeOf(service),
      onOverride: (id) =>
        logger.warn(`the fleet check ${id} does not run on this host, because a local check has the same id`),
      isOutage: ports.isOutage ?? (async () => false),
      isShuttingDown: ports.isShuttingDown,
      accessOf: ports.accessOf,
      askTimeLeft: ports.askTimeLeft,
      onServiceRemoved: (serviceId, checkId, criticalMs) =>
        logger.warn(
          `removed service ${serviceId}: its check ${checkId} was critical for ${durationText(criticalMs, 'exact')}`,
        ),
      onTtlReport: (pauseMs) => {
        // A crash must not lose the only report of a nightly job. The grace time after a restart covers
        // frequent reports.
        if (pauseMs > ttlGraceMsMax) this.#saveSoon();
      },
      makeRunner: (onChange, onRun) => {
        const runner = new CheckRunner({
          node: config.nodeName,
          clock,
          checkTypes,
          onChange,
          onRun: (report) => {
            onRun(report);
            this.works.receive(report);
            this.repairs.receive(report);
          },
          outputBytesMax: config.checkOutputBytesMax,
          discardOutput: config.discardCheckOutput,
        });
        runner.restore(reconcileCheckStates(this.#states.read() ?? [], found, clock.wallMs()), hasRebooted);
        return runner;
      },
    });
    const rpc: MaintPorts['rpc'] =
      ports.rpc ?? (() => ({ call: () => Promise.reject(new ExpectedError('NO_LEADER')) }));
    this.repairs = new Repairs({
      node: config.nodeName,
      bootId: ports.bootId ?? undefined,
      clock,
      state: this.state,
      saved: store.value('repairs'),
      plannedUntil: store.value('planned-until'),
      services: this.services,
      askParents: (question) =>
        rpc()
          .call('check.parents', { node: config.nodeName, ...question }, { timeoutMs: 1_000 })
          .catch(() => null),
      askPlannedUntil: () =>
        rpc()
          .call('maintenance.list', { node: config.nodeName }, { timeoutMs: 1_000 })
          .then(
            ({ rows }) =>
              Math.max(
                0,
                ...rows.map((row) => (row.isPlanned ? (row.untilWallMs ?? Number.MAX_SAFE_INTEGER) : 0)),
              ),
            () => null,
          ),
    });
    const { runner, maintenance } = this.services;
    this.works = new MaintCommands({
      node: config.nodeName,
      clock,
      state: this.state,
      bootId: ports.bootId ?? null,
      saved: store.value('work'),
      journal,
      runner,
      maintenance,
      rpc,
    });
  }

  static async open(ports: LocalRuntimePorts): Promise<LocalRuntime> {
    const { config, disk, folder, clock, random, logger, suspendedMs } = ports;
    const onFault = (error: Error) => logger.error(`cannot write agent state to data_dir: ${error.message}`);
    const store = await PersistedValues.open({ disk, clock }, folder.part('local'), { onError: onFault });
    for (const { file, reason } of store.corruptFiles) {
      logger.error(`ignoring the corrupt file ${file}, renamed to .damaged: ${reason}`);
    }
    const rows = store.value<PersistedRows>('rows');
    const replay = new JournalReplay(rows.read() ?? { services: [], checks: [] });
    const journal = await Journal.open({ disk, clock, random, suspendedMs }, folder.part('journal'), {
      onFound: (journalId, record) => replay.apply(journalId, record),
      recordsMax: config.journalRecordsMax,
      bytesMax: config.journalBytesMax,
    });
    journal.onFault = onFault;
    if (journal.damage !== null) {
      logger.error(
        `the journal was corrupt, so changes of services and checks that this agent had not yet sent to the servers are lost: ${journal.damage.reason}`,
      );
    }
    const runtime = new LocalRuntime(ports, { store, rows, journal, found: replay.rows(journal.id) });
    runtime.services.running.values.restore(await readValues(ports));
    return runtime;
  }

  record(draft: JournalDraft): void {
    this.journal.append(draft);
    if (draft.kind === 'check.status') this.valueSaver.note(draft.check, draft.status);
    if (draft.kind === 'check.put' && !isMaintenanceId(draft.check.id))
      this.valueSaver.note(draft.check.id, draft.check.status);
    if (draft.kind === 'check.remove') this.valueSaver.note(draft.check, 'passing');
  }

  /**
   * Writes the changes of this agent that the servers refused to a file, and reports the problem to the
   * operator.
   */
  setAside(refused: readonly RefusedRecord[]): void {
    const added = refused.map(({ record, reason }) => ({
      reason,
      record: JSON.stringify(record).slice(0, refusedLengthMax),
    }));
    this.#refused.write([...(this.#refused.read() ?? []), ...added].slice(-refusedRecordsMax));
    const where = 'see local/refused-records.state.json in data_dir';
    this.#logger.error(
      `the servers refused ${refused.length} change(s) of services or checks of this agent: ${refused[0]?.reason}; ${where}`,
    );
    this.services.agentChecks.report(
      'data',
      `The servers refused changes of this agent: ${where}.`,
      'warning',
    );
  }

  /**
   * Drops the saved check results when the data directory was copied from another host, because some results
   * belong to that host. Call it before the agent takes a new node id. The check definitions are kept, as are
   * the changes that this process has queued for the servers.
   */
  dropResults(): void {
    this.#keepsResults = false;
    this.journal.restart();
  }

  start(settings: LocalSettings, fleetChecks: readonly CheckDefinition[] = []): void {
    this.services.start(settings, fleetChecks);
    this.works.restore();
    this.repairs.restore();
    const losses = this.store.corruptFiles.map(
      ({ file }) => `${file} was damaged and is not used.${adviceByFile[basename(file)] ?? ''}`,
    );
    if (losses.length > 0) this.services.agentChecks.report('data', losses.join('\n'), 'warning');
    // Warn only once the servers answer. An earlier warning could end, or be dropped, before they see it.
    this.journal.onLossDelivered = ({ count }) => this.#warnOfLostChanges(count);
    // Save that the TTL checks run again, and which grace times have begun, in case the agent crashes soon.
    // Save a new boot id too, so that a restart after that crash does not count as a reboot.
    const hasTtl = this.#states.read()?.some(({ ttl }) => ttl !== undefined);
    if (hasTtl || this.#rows.read()?.bootId !== (this.#ports.bootId ?? undefined)) this.#saveSoon();
    void every(
      { clock: this.#clock, signal: this.#stopping.signal, intervalMs: saveMs },
      () => void this.#saveUnlessIdle(),
    );
  }

  /** Applies a reloaded configuration and returns the changes. */
  apply(config: AgentConfig): readonly DefinitionChange[] {
    const { checkOutputBytesMax: bytesMax, discardCheckOutput: discard } = config;
    this.services.runner.setOutputLimits({ bytesMax, discard });
    return this.services.apply(config);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.journal.onLossDelivered = null;
    this.works.stop();
    this.repairs.stop();
    await this.services.stop();
    this.#extraSave?.cancel();
    this.#save();
    await Promise.all([this.journal.close(), this.valueSaver.stop()]);
    await Promise.all([
      this.store.close(),
      writeValues(this.#ports, this.#keepsResults ? this.services.running.values.save() : []),
    ]);
  }

  #warnOfLostChanges(count: number): void {
    const cause = this.journal.damage === null ? 'overflowed' : 'was damaged or overflowed';
    const changes = count === 1 ? '1 change was' : `${count} changes were`;
    const text = `${changes} lost, because the agent's journal of unsent changes ${cause}. Checks may have failed and recovered without a notification.`;
    this.services.agentChecks.report('data', text, 'warning');
  }

  #saveSoon(): void {
    this.#extraSave ??= this.#clock.after(Math.max(0, this.#nextExtraSaveMs - this.#clock.nowMs()), () => {
      this.#extraSave = null;
      this.#nextExtraSaveMs = this.#clock.nowMs() + extraSaveMs;
      this.#save();
    });
  }

  async #saveUnlessIdle(): Promise<void> {
    const isIdle =
      !this.#isProbing &&
      this.#clock.nowMs() < this.#nextIdleSaveMs &&
      this.#version() === this.#rowsVersion &&
      lastingPartOf(this.services.runner.save(), this.#hasCron) === this.#savedPart;
    if (isIdle) {
      this.#isProbing = true;
      const isWritable = await this.#looksWritable().catch(() => false);
      this.#isProbing = false;
      if (isWritable) return;
    }
    if (!this.#stopping.signal.aborted) this.#save();
  }

  /** Looks for a full or read-only disk without writing to it. The save that follows reports the problem. */
  async #looksWritable(): Promise<boolean> {
    const { folder, directDisk: disk = this.#ports.disk } = this.#ports;
    await (await disk.open(`${folder.part('local')}/checks.state.json`)).close();
    return (await disk.space?.(folder.path))?.freeBytes !== 0;
  }

  /** The journal's revision rises with every change of a service or check. */
  #version(): string {
    return `${this.journal.id} ${this.journal.lastRevision} ${this.#keepsResults}`;
  }

  #save(): void {
    const { id: journalId, lastRevision: revision } = this.journal;
    this.#nextIdleSaveMs = this.#clock.nowMs() + idleSaveMs;
    if (this.#version() !== this.#rowsVersion) {
      this.#rowsVersion = this.#version();
      this.#rows.write({
        services: this.#keepsResults ? this.state.ownServices() : [],
        checks: this.#keepsResults ? this.state.ownChecks() : [],
        journalId,
        revision,
        ...(this.#ports.bootId && { bootId: this.#ports.bootId }),
      });
    }
    const states = this.#keepsResults ? this.services.runner.save() : [];
    this.#savedPart = lastingPartOf(states, this.#hasCron);
    this.#states.write(states);
  }
}
