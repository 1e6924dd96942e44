/**
 * Turns the observations of a `disk` check into results, and keeps the name of an item for as long as the
 * item fails.
 */

import { causeWith } from '../findings.ts';
import { ItemRecords } from '../items/records.ts';
import { innermost } from '../mount-points.ts';
import type { CheckResult, ItemResult } from '../types/check-type.ts';
import type { DiskRun, Storage } from './run.ts';
import { groupsOf, type Selection } from './selection.ts';

/** A storage that failed in the previous run, and the name under which it was reported. */
interface Failure extends Pick<Storage, 'kind' | 'id' | 'holds'> {
  readonly name: string;
  /** Whether the failure is that the file system is not mounted. */
  readonly isMissing?: boolean;
  /** When the check first saw that an automounter had unmounted the file system. */
  readonly idleSinceWallMs?: number;
}

const failuresKey = 'failing-disks';
/**
 * Below an autofs mount, an idle file system looks like one that was removed from the map, so its problem
 * must expire.
 */
const idleMsMax = 24 * 3_600_000;

/** Returns the result of a check that names a path. Everything on which the path depends counts. */
export function judgeAsOne(run: DiskRun, found: readonly Storage[]): CheckResult {
  const named = found.map((storage) => ({ ...storage, name: storage.names[0]! }));
  return combine(judgeAspects(run, named).flatMap(({ results }) => results));
}

/**
 * Returns the items of a check with a pattern, and the names of the file systems that are only to be
 * mentioned.
 */
export function judgeAsItems(
  run: DiskRun,
  selection: Selection,
  found: readonly Storage[],
): { items: ItemResult[]; unmeasured: string[] } {
  const earlier = (run.memory.get(failuresKey) as Failure[] | undefined) ?? [];
  const before = earlier.filter(({ name }) => !selection.excludes(name));
  const named = found.map((storage) => ({ ...storage, name: nameOf(storage, before, selection) }));
  const absent = before.filter(({ name }) => !named.some((storage) => storage.name === name));
  const judged = judgeAspects(run, [
    ...mergeIntoArrays(named, before),
    ...idleAutomounts(run, absent, selection),
  ]);
  const failures = judged
    .filter(({ results }) => results.some(({ status }) => status !== 'passing'))
    .map(
      ({ kind, id, name, holds, aspects, idleSinceWallMs }): Failure => ({
        kind,
        id,
        name,
        ...(holds && { holds }),
        ...(kind === 'file system' && !aspects.space && { isMissing: true }),
        ...(idleSinceWallMs !== undefined && { idleSinceWallMs }),
      }),
    );
  if (failures.length > 0) run.memory.set(failuresKey, failures);
  else run.memory.delete(failuresKey);

  const items: ItemResult[] = [];
  const unmeasured: string[] = [];
  // A file system and a quota can have the same mount point, and are then one item.
  for (const group of groupsOf(judged, ({ name }) => name)) {
    const [{ name, kind, aspects }] = group;
    const result = combine(group.flatMap(({ results }) => results));
    if (result.status !== 'passing' || before.some((failure) => failure.name === name))
      items.push({ name, ...result, output: result.output || `No quota limits ${name}` });
    else if (kind === 'file system' && aspects.space?.state === 'unmeasurable') unmeasured.push(name);
    else if (kind !== 'quota' || result.metrics?.length) items.push({ name, ...result });
  }
  return { items: items.sort((a, b) => (a.name < b.name ? -1 : 1)), unmeasured };
}

/**
 * Returns the name under which a storage already fails, or else its best name. The mount point counts before
 * the id, because disks can swap their device names in a reboot.
 */
function nameOf({ kind, id, names }: Storage, before: readonly Failure[], { table }: Selection): string {
  const ofKind = before.filter((failure) => failure.kind === kind);
  const failure =
    ofKind.find(({ name }) => names.includes(name)) ??
    ofKind.find((each) => each.id === id && !table.mounts.some(({ path }) => path === each.name));
  return failure?.name ?? names[0]!;
}

/**
 * Leaves out the file systems of a failed array, because the array is what somebody repairs. That includes
 * those that were unmounted since. A file system that already has a problem keeps it.
 */
function mergeIntoArrays(found: readonly (Storage & Failure)[], before: readonly Failure[]) {
  if (!found.some(({ holds }) => holds)) return found;
  const failureOf = (name: string) => before.find((failure) => failure.name === name);
  const all = found.map((storage) => {
    const { holds, name } = storage;
    return holds
      ? { ...storage, holds: [...new Set([...holds, ...(failureOf(name)?.holds ?? [])])] }
      : storage;
  });
  const held = all.flatMap(({ holds = [] }) => holds);
  // A file system that is mounted again, on another device, is judged as usual.
  const heldNow = found.flatMap(({ holds = [] }) => holds);
  return all.filter(
    ({ name, aspects }) => failureOf(name) || !(aspects.space ? heldNow : held).includes(name),
  );
}

/**
 * Returns the failing file systems that an automounter has unmounted, which neither repairs nor removes them.
 */
function idleAutomounts(
  { host }: DiskRun,
  absent: readonly Failure[],
  { table }: Selection,
): (Storage & Failure)[] {
  const nowWallMs = host.clock.wallMs();
  return absent
    .filter(({ name, isMissing, idleSinceWallMs = nowWallMs }) => {
      const mount = innermost(table.mounts, name);
      if (isMissing || mount?.type !== 'autofs') return false;
      return mount.path === name || nowWallMs - idleSinceWallMs < idleMsMax;
    })
    .map((failure) => {
      const idle = {
        state: 'unmeasurable',
        output: `Disk ${failure.name} is mounted at its next use`,
      } as const;
      const aspects = { mount: idle, space: idle, estimate: idle, devices: idle, metadata: idle };
      return { idleSinceWallMs: nowWallMs, ...failure, names: [failure.name], aspects };
    });
}

/** Adds the result of each aspect, and forgets the records of everything else. */
function judgeAspects(run: DiskRun, found: readonly (Storage & Failure)[]) {
  const records = new ItemRecords('disk', run.context);
  const keys: string[] = [];
  const judged = found.map((storage) => ({
    ...storage,
    results: Object.entries(storage.aspects).map(([aspect, observation]) => {
      const key = `${storage.kind} ${aspect} ${storage.name}`;
      keys.push(key);
      const result = records.judge(key, observation);
      const findings = result.resultCause?.findings?.map((each) => `${storage.kind} ${aspect} ${each}`);
      if (findings !== undefined) return { ...result, resultCause: causeWith(findings) };
      // `DiskRun.notes` already says what cannot be seen.
      const isInNotes =
        observation.state === 'unmeasurable' && result.status === 'passing' && storage.kind === 'quota';
      return isInNotes ? { ...result, output: '' } : result;
    }),
  }));
  records.keepOnly(keys);
  return judged;
}

/** Returns the worst status. If something fails, the output has only the failures, with the worst first. */
function combine(results: readonly CheckResult[]): CheckResult {
  const failing = ['critical', 'warning'].flatMap((worst) =>
    results.filter(({ status }) => status === worst),
  );
  const outputs = (failing.length > 0 ? failing : results).map(({ output }) => output).filter(Boolean);
  const metrics = groupsOf(
    results.flatMap((result) => result.metrics ?? []),
    ({ name }) => name,
  ).map(([first]) => first);
  // A broken array counts, although the disk on it is only nearly full.
  const worst =
    failing.find(({ status, isPrediction }) => status === 'critical' && !isPrediction) ?? failing[0];
  const cause = worst && {
    resultCause: causeWith(failing.flatMap(({ resultCause }) => resultCause?.findings ?? [])),
  };
  return { status: 'passing', ...worst, ...cause, output: [...new Set(outputs)].join('. '), metrics };
}
