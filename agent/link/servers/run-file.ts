/**
 * The files of `run-history.ts`. Every save goes to a copy that outlasts the process, but not a boot. The
 * file in the data directory gets every save too, except while the agent is idle: the servers' last contact
 * then dates a power cut, and a save every `idleIntervalMs` spares SD cards.
 *
 * When a save fails, for example on a full disk, the file keeps saying that the agent ran until some earlier
 * time and did not stop. The next run would take that for a crash. So a failed save renames the file, which
 * needs no free space, and the new name tells the next run that the content is outdated.
 */
import type { ResultOf } from '../../../proto/rpc/rpc.ts';
import type { Disk, RuntimeFolder } from '../../../proto/runtime/host.ts';
import { overwriteJson, readJson, writeJsonAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import { verifiedContent, withChecksum } from '../../../proto/runtime/store/json-checksum.ts';
import { runSaveIntervalMs } from '../../../proto/schema/absence.ts';
import type { Downtime } from '../../../proto/schema/rpc/liveness.ts';

/**
 * How a run ended: the agent left the cluster, stopped in order without leaving, or exited because of an
 * error.
 */
export type RunEnd = 'left' | 'stopped' | 'error';

export type ServersTime = Omit<ResultOf<'leader.time'>, 'isUnconfirmed'>;

/** The content of the file. All ages count from the moment of `savedMs`. */
export interface SavedRun {
  readonly node: string;
  readonly nodeId: string;
  readonly bootId: string | null;
  /**
   * The last moment at which the agent is known to have run, on both clocks. The monotonic clock restarts at
   * a boot.
   */
  readonly savedMs: number;
  readonly savedWallMs: number;
  /**
   * The same moment on the clock of the servers, as `leader.time` describes it. Not set if this run does not
   * know their time.
   */
  readonly serversTime?: ServersTime;
  /** Null while the agent runs, and therefore also after a crash. */
  readonly end: RunEnd | null;
  /** Set by an idle agent, which may have run for this long after `savedMs`. */
  readonly nextSaveMs?: number;
  readonly recordedForMs: number;
  readonly gaps: ReadonlyArray<Downtime & { readonly isUnsent: boolean }>;
}

export interface RunFile {
  /** What the previous run saved last; null if there is no file, or the file is damaged. */
  readonly found: { readonly run: SavedRun; readonly isOutdated: boolean } | null;
  /**
   * Saves the record of this run of the agent. Unless `isIdle`, resolves when the record is on disk, when the
   * write has failed, or when the disk hangs. Never rejects, because other parts of the agent report a
   * failing disk.
   */
  save(run: SavedRun, isIdle: boolean): Promise<void>;
}

/**
 * Returns a run that has crashed as if it had been saved at `wallMs`, when it is known to have done something.
 * A time that is not between the last save and the next one comes from another run, or from another clock.
 */
export function extendedRun(run: SavedRun, wallMs: number): SavedRun {
  const byMs = Math.round(wallMs - run.savedWallMs);
  const { serversTime, nextSaveMs } = run;
  if (run.end !== null || byMs <= 0 || byMs > (nextSaveMs ?? 0) + 2 * runSaveIntervalMs) return run;
  return {
    ...run,
    savedMs: run.savedMs + byMs,
    savedWallMs: run.savedWallMs + byMs,
    ...(serversTime && { serversTime: { ...serversTime, wallMs: serversTime.wallMs + byMs } }),
    ...(nextSaveMs !== undefined && { nextSaveMs: Math.max(runSaveIntervalMs, nextSaveMs - byMs) }),
    recordedForMs: run.recordedForMs + byMs,
    gaps: run.gaps.map((gap) => ({
      ...gap,
      fromAgoMs: gap.fromAgoMs + byMs,
      untilAgoMs: gap.untilAgoMs + byMs,
    })),
  };
}

async function read(disk: Disk, path: string): Promise<SavedRun | undefined> {
  return verifiedContent(await readJson(disk, path).catch(() => undefined)) as SavedRun | undefined;
}

/**
 * Reads the file in `folder`, and its copy if that is from the present boot: a power cut may have lost the
 * last saves of an older copy. Without `runtime`, every save goes to disk. Never rejects.
 */
export async function openRunFile(
  disk: Disk,
  folder: string,
  runtime?: RuntimeFolder & { readonly bootId: string },
  idleIntervalMs = 600_000,
): Promise<RunFile> {
  const path = `${folder}/run-history.json`;
  const outdatedPath = `${folder}/run-history.outdated.json`;
  const copyPath = `${runtime?.path}/run-history.recent.json`;
  const [current, outdated] = [await read(disk, path), await read(disk, outdatedPath)];
  const copy = runtime && (await read(runtime.disk, copyPath));
  const isCopyNewer =
    copy &&
    current &&
    [copy, current].every(({ bootId }) => bootId === runtime.bootId) &&
    copy.savedMs >= current.savedMs;
  const run = isCopyNewer ? copy : (current ?? outdated);
  let hasOutdatedFile = outdated !== undefined;
  /** Until this time, the file on disk says that it may be out of date. */
  let idleUntilMs = Number.NEGATIVE_INFINITY;
  const write = async (next: SavedRun, isIdle: boolean) => {
    try {
      if (runtime) await overwriteJson(runtime.disk, copyPath, withChecksum(next), { create: true });
      if (runtime && isIdle) {
        if (next.savedMs < idleUntilMs) return;
        const idle: SavedRun = { ...next, nextSaveMs: idleIntervalMs };
        await overwriteJson(disk, path, withChecksum(idle), { durable: true });
        idleUntilMs = next.savedMs + idleIntervalMs;
        return;
      }
    } catch {
      // Replace the file instead, as an agent does that is not idle.
    }
    idleUntilMs = Number.NEGATIVE_INFINITY;
    try {
      await writeJsonAtomically(disk, path, withChecksum(next));
    } catch {
      hasOutdatedFile = true;
      await disk.rename(path, outdatedPath);
      await disk.syncFolder(folder);
      return;
    }
    if (hasOutdatedFile) await disk.remove(outdatedPath);
    hasOutdatedFile = false;
  };
  let writing = Promise.resolve();
  return {
    found: run === undefined ? null : { run, isOutdated: current === undefined },
    save: (next, isIdle) => {
      writing = writing.then(() => write(next, isIdle)).catch(() => {});
      return disk.unlessHanging?.(writing) ?? writing;
    },
  };
}
