/** What the parts of a `disk` check share during one run. */

import { messageOf } from '../../proto/errors.ts';
import type { CheckMemory, DiskSpace, HostFacts } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { Observation } from '../items/verdict.ts';
import { contains } from '../mount-points.ts';
import { findOpenFileError } from '../open-file-limits.ts';
import type { Sandbox } from '../script/sandbox.ts';
import type { RunContext } from '../types/check-type.ts';
import type { ValueThresholds } from '../types/thresholds.ts';
import { accessFiles } from '../types/timeout.ts';

export interface DiskHost {
  /** Only set if the agent runs in a container. */
  readonly adaptHostCheck?: unknown;
  readonly facts: Pick<HostFacts, 'bootId' | 'disk' | 'mounts' | 'kernelFile' | 'kernelFolders'>;
  readonly sandbox: Pick<Sandbox, 'run'>;
  readonly clock: Clock;
}

/** Something that a person repairs as a whole. */
export interface Storage {
  readonly kind: 'file system' | 'pool' | 'array' | 'quota';
  /** Identifies the storage among those of its kind, even if its mount points change. */
  readonly id: string;
  /** The possible names of its item, such as mount points, with the best name first. */
  readonly names: readonly string[];
  /**
   * The observations, by what they are about, such as `space` or `devices`. Each aspect has its own record,
   * so that free space does not end the problem of a mirror whose devices cannot be seen right now.
   */
  readonly aspects: Readonly<Record<string, Observation>>;
  /** Only for an array that has failed or is inactive: the mount points of the file systems on it. */
  readonly holds?: readonly string[];
}

/** The observation of an aspect that works, and that the output need not mention. */
export const noProblem: Observation = { state: 'working', output: '' };

/**
 * Returns the failure of the file system at `path` in a system container, whose pool or array `subject` is
 * out of service. It has the name of the file system, so that both are one item.
 */
export function failedOnHost(kind: 'pool' | 'array', path: string, subject: string): Storage {
  const output = `Disk ${path} has failed, because the ${subject} of the container's host is out of service`;
  return { kind, id: path, names: [path], aspects: { devices: { state: 'broken', output } } };
}

export interface AccessFailure {
  /** The path, or the place of the failure if a symbolic link has led elsewhere. */
  readonly real: string;
  readonly errorCode: string | null;
  readonly reason: string;
}

export class DiskRun {
  readonly host: DiskHost;
  readonly facts: DiskHost['facts'];
  readonly context: RunContext;
  readonly memory: CheckMemory;
  readonly thresholds: ValueThresholds;
  /** Sentences for the output of the check, which say what the agent cannot see. */
  readonly notes = new Set<string>();
  readonly #measured = new Map<string, Promise<DiskSpace | AccessFailure>>();

  constructor(host: DiskHost, spec: SpecOf<'disk'>, context: RunContext) {
    this.host = host;
    this.facts = host.facts;
    this.context = context;
    this.memory = context.memory ?? new Map();
    this.thresholds = { warning: spec.warningPercent, critical: spec.criticalPercent };
  }

  /**
   * Measures the file system that holds `path`, once in a run and within the timeout of the check. Never
   * rejects.
   */
  measure(path: string): Promise<DiskSpace | AccessFailure> {
    const measured =
      this.#measured.get(path) ??
      accessFiles(this.host.clock, this.context, (signal) => this.facts.disk(path, signal)).catch(
        (error: NodeJS.ErrnoException) => ({
          real: error.path === undefined || contains(error.path, path) ? path : error.path,
          errorCode: error.code ?? null,
          reason: findOpenFileError(error) ?? messageOf(error),
        }),
      );
    this.#measured.set(path, measured);
    return measured;
  }
}
