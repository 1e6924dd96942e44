/** Runs `os_service` checks against recorded answers of systemctl. */
import type { Sandbox } from '../../../checks/script/sandbox.ts';
import { osServiceCheck } from '../../../checks/types/os-service.ts';
import type { CheckMemory } from '../../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';
import { namedServices } from './story.ts';

export const recordingUrl = new URL('../../fixtures/systemd/252.json', import.meta.url);

export interface Snapshot {
  readonly nowMs: number;
  /** The output of `systemctl list-units`. */
  readonly list: string;
  /** The output of `systemctl show` for each unit that has changed since the previous snapshot. */
  readonly shown: Readonly<Record<string, string>>;
}

/** Interfaces of the kernel that the test hosts lack. The packaged check excludes them too. */
const exclude = ['dev-*.mount', 'proc-*mount', 'sys-*.mount', 'systemd-journald-audit.socket'];

export class Replay {
  /** The names of the units whose properties the checks have read in the last call of `changesAfter`. */
  read: string[] = [];
  #snapshot: Snapshot = { nowMs: 0, list: '', shown: {} };
  #type = this.#newCheckType();
  #statuses = new Map<string, string>();
  readonly #checks = [
    { os_service: '*', exclude },
    ...namedServices.map((name) => ({ os_service: name })),
    { os_service: 'stopped', service_id: 'shop' },
  ].map((keys) => ({
    spec: define({ ...keys, interval: '30s' }).spec as SpecOf<'os_service'>,
    belongsToService: 'service_id' in keys,
    memory: new Map() as CheckMemory,
  }));

  /** Drops everything that the agent does not save. */
  restartAgent(): void {
    this.#type = this.#newCheckType();
    for (const check of this.#checks) check.memory = new Map(JSON.parse(JSON.stringify([...check.memory])));
  }

  /** Runs all checks once, and returns the changes as `Step.changes` has them. */
  async changesAfter(snapshot: Snapshot): Promise<Record<string, string>> {
    this.#snapshot = { ...snapshot, shown: { ...this.#snapshot.shown, ...snapshot.shown } };
    this.read = [];
    const before = this.#statuses;
    const after = new Map<string, string>();
    for (const { spec, memory, belongsToService } of this.#checks) {
      const { status, items = [] } = await this.#type.run(spec, context({ memory, belongsToService }));
      after.set(`${belongsToService ? 'instance' : 'os_service'}: ${spec.unit}`, status);
      for (const item of items) after.set(item.name.replace(/\.service$/, ''), item.status);
    }
    this.#statuses = after;
    const changed = [...before.keys(), ...after.keys()].filter(
      (name) => (before.get(name) ?? 'passing') !== (after.get(name) ?? 'passing'),
    );
    return Object.fromEntries(changed.map((name) => [name, after.get(name) ?? 'removed']));
  }

  #newCheckType() {
    const run = async ({ args }: { args: readonly string[] }) => {
      const { list, shown } = this.#snapshot;
      const names = args[1] === 'show' ? args.slice(args.indexOf('--') + 1) : [];
      this.read.push(...names);
      const output = Buffer.from(
        names.length === 0 ? list : names.map((name) => shown[name] ?? shown[`${name}.service`]).join('\n\n'),
      );
      return { ok: true, result: { output, outputBytes: output.length, exitCode: 0, timedOut: false } };
    };
    const facts = {
      file: () => Promise.reject(new Error('not recorded')),
      mounts: async () => ({ mounts: [], fstab: [] }),
    };
    return osServiceCheck({ run } as unknown as Sandbox, { nowMs: () => this.#snapshot.nowMs }, facts);
  }
}
