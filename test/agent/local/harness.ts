/** The real `LocalServices`, with check types whose results the test decides. */

import { LocalServices, type LocalSettings } from '../../../agent/local/local-services.ts';
import { LocalState } from '../../../agent/local/local-state.ts';
import type { SavedMaintenance } from '../../../agent/local/maintenance.ts';
import { type ApiRegistrations, Registrations } from '../../../agent/local/registrations.ts';
import { CheckRunner } from '../../../checks/runner.ts';
import type { SavedCheck } from '../../../checks/saved-check.ts';
import type { Clock, StoredValue } from '../../../proto/runtime/host.ts';
import type { JournalDraft } from '../../../proto/schema/journal.ts';
import { FakeCheckTypes } from '../../checks/fakes.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { VirtualProcess } from '../../sim/machine/process.ts';

export const noFiles: LocalSettings = {
  services: [],
  checks: [],
  enableScriptChecks: false,
};

/** A `StoredValue` in memory. */
export type StoredInMemory<T> = StoredValue<T> & { value: T | undefined };

export function stored<T>(): StoredInMemory<T> {
  return {
    value: undefined as T | undefined,
    read() {
      return this.value;
    },
    write(value: T) {
      this.value = value;
    },
    saved: async () => {},
  };
}

interface HostOptions {
  readonly node?: string;
  /** State from an earlier start. */
  readonly kept?: {
    readonly api: StoredInMemory<ApiRegistrations>;
    readonly maintenance: StoredInMemory<SavedMaintenance>;
    readonly states?: readonly SavedCheck[];
  };
  /** Clock of the check types. Default: that of everything else. */
  readonly kindClock?: Clock;
}

/** Checks run in virtual time: only while the test advances `clock`, and not while it pauses `process`. */
export function localHost({
  node = 'web-1',
  kept = { api: stored<ApiRegistrations>(), maintenance: stored<SavedMaintenance>() },
  kindClock,
}: HostOptions = {}) {
  const clock = new VirtualClock();
  const process = new VirtualProcess(clock);
  const kinds = new FakeCheckTypes(kindClock ?? process);
  const records: JournalDraft[] = [];
  const dropped: string[] = [];
  const removed: string[] = [];
  const overridden: string[] = [];
  const outage = { lasts: false };
  const state = new LocalState({ wallMs: () => clock.wallMs(), record: (draft) => void records.push(draft) });
  const local = new LocalServices({
    node,
    clock: process,
    state,
    registrations: new Registrations(kept.api),
    maintenance: kept.maintenance,
    onDropped: (id, reason) => dropped.push(`${id}: ${reason}`),
    onOverride: (id) => overridden.push(id),
    isOutage: async () => outage.lasts,
    onServiceRemoved: (service, check, criticalMs) => removed.push(`${service}: ${check}: ${criticalMs}`),
    makeRunner: (onChange, onRun) => {
      const runner = new CheckRunner({ node, clock: process, checkTypes: kinds, onChange, onRun });
      runner.restore(kept.states ?? []);
      return runner;
    },
  });
  const status = (id: string) => state.check(id)?.status;
  return { clock, process, kinds, records, dropped, removed, overridden, outage, state, local, kept, status };
}
