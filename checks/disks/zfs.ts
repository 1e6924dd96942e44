/**
 * Observes ZFS. The datasets of a pool share its space and devices, so the pool is one item. Only a quota
 * fails by itself.
 */
import type { HostMount } from '../../proto/runtime/check-host.ts';
import { joinNames } from '../../proto/wording/join-names.ts';
import { findingAbout } from '../findings.ts';
import type { Observation } from '../items/verdict.ts';
import { accessFileSystem } from './file-system.ts';
import { isMountMissing, lostAfterReboot, mustComeBack } from './lost-after-reboot.ts';
import { type DiskRun, failedOnHost, noProblem, type Storage } from './run.ts';
import { type Group, isDataset, mustBeMeasured, type Selection } from './selection.ts';
import { fullestLimit, observeSpace, type Space } from './space.ts';
import { estimateSpace, keepEstimates, withAncestors } from './zfs-estimate.ts';
import { hasFailed, listDatasets, type PoolFacts, poolsFolder, readPool } from './zfs-tools.ts';

/**
 * Returns the pools of the selected datasets with their quotas, and the selected pools that have no mounted
 * dataset.
 */
export async function observePools(run: DiskRun, selection: Selection): Promise<Storage[]> {
  if (selection.table.isOfContainer) return observeFailedDatasets(run, selection);
  const mounted = new Set(selection.table.mounts.filter(isDataset).map(poolOf));
  const imported = selection.named === null ? await run.facts.kernelFolders(poolsFolder) : [];
  // Names such as `$import` exist only during an import.
  const unmounted = imported.filter(
    (pool) => !pool.startsWith('$') && !mounted.has(pool) && selection.selects(pool),
  );
  const pools = [...new Set([...selection.datasets.map(([mount]) => poolOf(mount)), ...unmounted])].filter(
    (pool) => !selection.excludes(pool),
  );
  const found = await Promise.all(pools.map((pool) => observePool(run, selection, pool)));
  const present = [...new Set([...mounted, ...imported])];
  const lost =
    selection.named === null
      ? [
          ...(await observeLostPools(run, selection, pools, present)),
          ...(await observeLostDatasets(run, selection, present)),
        ]
      : [];
  keepEstimates(run.memory, [...pools, ...lost.map(({ id }) => id)]);
  return [...found.flat(), ...lost];
}

/** Returns the datasets of a system container whose pool is out of service. `statfs` may not show that. */
async function observeFailedDatasets({ facts }: DiskRun, { fileSystems }: Selection): Promise<Storage[]> {
  const failed: Storage[] = [];
  for (const [mount] of fileSystems.filter(([mount]) => isDataset(mount))) {
    const state = (await facts.kernelFile(`${poolsFolder}/${poolOf(mount)}/state`)).trim();
    if (hasFailed(state)) failed.push(failedOnHost('pool', mount.path, `ZFS pool ${poolOf(mount)}`));
  }
  return failed;
}

async function observeLostPools(
  run: DiskRun,
  selection: Selection,
  selected: readonly string[],
  present: readonly string[],
): Promise<Storage[]> {
  const isMissing = (pool: string) => !present.includes(pool) && !selection.excludes(pool);
  const lost = await lostAfterReboot(run, 'zfs-pools', selected, isMissing);
  return lost
    .filter((pool) => !selection.unmounted.some(([entry]) => poolOf(entry) === pool))
    .map((pool) => {
      const output = `ZFS pool ${pool} has not come back after a reboot. Import it, or add ${pool} to "exclude"`;
      return {
        kind: 'pool',
        id: pool,
        names: [pool],
        aspects: { mount: { state: 'down', isExpected: true, output } },
      };
    });
}

/**
 * Returns those of the `pools` whose datasets were not all mounted again after a reboot, for example for lack
 * of a key.
 */
async function observeLostDatasets(
  run: DiskRun,
  selection: Selection,
  pools: readonly string[],
): Promise<Storage[]> {
  // The name of a dataset cannot contain a tab.
  const present = selection.datasets.flatMap(([{ source, path }]) =>
    mustComeBack(run, path) ? `${source}\t${path}` : [],
  );
  const parse = (entry: string) => {
    const at = entry.indexOf('\t');
    return { source: entry.slice(0, at), path: entry.slice(at + 1) };
  };
  const unmounted = await lostAfterReboot(run, 'zfs-datasets', present, (entry) => {
    const { source, path } = parse(entry);
    const isExcluded = selection.excludes(source) || selection.excludes(poolOf({ source }));
    const isMounted = selection.table.mounts.some((mount) => mount.source === source);
    return !isExcluded && !isMounted && isMountMissing(selection, path);
  });
  const destroyed = new Set<string>();
  for (const pool of pools) {
    const entries = unmounted.filter((entry) => poolOf(parse(entry)) === pool);
    const existing = entries.length > 0 ? await listDatasets(run, pool) : null;
    for (const entry of entries)
      if (existing && !existing.includes(parse(entry).source)) destroyed.add(entry);
  }
  const lost = unmounted.filter((entry) => !destroyed.has(entry));
  // Forget the destroyed datasets, so that a later failure of `zfs` does not bring their problem back.
  if (destroyed.size > 0)
    await lostAfterReboot(run, 'zfs-datasets', present, (entry) => lost.includes(entry));
  return pools.flatMap((pool): Storage[] => {
    const paths = lost.map(parse).flatMap((dataset) => (poolOf(dataset) === pool ? dataset.path : []));
    if (paths.length === 0) return [];
    const output = `ZFS pool ${pool}: nothing is mounted at ${joinNames(paths)} after a reboot. Run "zfs mount -a -l". If a dataset was destroyed or is no longer needed, add its path to "exclude"`;
    return [{ kind: 'pool', id: pool, names: [pool], aspects: { datasets: { state: 'broken', output } } }];
  });
}

async function observePool(run: DiskRun, selection: Selection, pool: string): Promise<Storage[]> {
  const datasets = selection.datasets.filter(([mount]) => poolOf(mount) === pool);
  const names = [...new Set(datasets.flatMap(([{ source }]) => withAncestors(source)))];
  const [facts, accessed] = await Promise.all([
    readPool(run, pool, names),
    Promise.all(datasets.map((mounts) => accessFileSystem(run, selection, mounts))),
  ]);
  if (facts.note) run.notes.add(facts.note);
  const isExact = facts.properties.size > 0;
  const failures = accessed.map(({ access }) => access).filter(({ state }) => state !== 'working');
  const broken = failures.find(({ state }) => state === 'broken');
  const estimates =
    isExact || broken
      ? new Map<string, Space>()
      : estimateSpace(pool, await measureDatasets(run, selection, pool), run.memory);
  const unmeasured = accessed.flatMap(({ path, access }) => (access.state === 'unmeasurable' ? path : []));
  if (!isExact && unmeasured.length > 0)
    run.notes.add(`The agent cannot reach or measure ${joinNames(unmeasured)}`);

  /** The estimate is an aspect of its own, so that it cannot end a problem that exact numbers have shown. */
  const spaceAspects = (name: string, subject: string, metricName: string): Storage['aspects'] => {
    const observe = (text: string, space?: Space) =>
      space ? observeSpace(text, space, run.thresholds, metricName) : noProblem;
    if (isExact) return { space: observe(subject, exactSpace(facts, pool, name)) };
    const unknown: Observation = { state: 'unmeasurable', output: `${subject}: the exact use is unknown` };
    return {
      estimate: estimates.size > 0 ? observe(`${subject} (estimated)`, estimates.get(name)) : unknown,
      space: unknown,
    };
  };
  const aspects = {
    mount: accessed.find(({ mount }) => mount.state === 'broken')?.mount ?? noProblem,
    access: broken ?? failures.find(({ isExpected }) => isExpected && !isExact) ?? noProblem,
    ...spaceAspects(pool, `ZFS pool ${pool}`, 'used'),
    devices: observeHealth(pool, facts, facts.state === '' && mustBeMeasured(selection, datasets.flat())),
  };
  const mountsOf = new Map<string, Group<HostMount>>(datasets.map((mounts) => [mounts[0].source, mounts]));
  const quotas = names
    .filter((name) => name !== pool && !selection.excludes(name))
    .map(
      (name): Storage => ({
        kind: 'quota',
        id: name,
        names: mountsOf.get(name)?.map(({ path }) => path) ?? [name],
        aspects: spaceAspects(name, `ZFS quota of ${name}`, 'quota'),
      }),
    );
  return [{ kind: 'pool', id: pool, names: [pool], aspects }, ...quotas];
}

/** Returns the space of the pool, or of the quota of a dataset. Undefined if the dataset has no quota. */
function exactSpace({ properties }: PoolFacts, pool: string, name: string): Space | undefined {
  const bytes = (property: string) => properties.get(`${name} ${property}`) ?? 0;
  // `zpool list` would count parity and the pool's reserve as free, and so stays below 100 % when writes
  // fail.
  const limitBytes = name === pool ? bytes('used') + bytes('available') : bytes('quota');
  return fullestLimit([
    [bytes('used'), limitBytes],
    [bytes('referenced'), bytes('refquota')],
  ]);
}

/**
 * Measures all mounted datasets of a pool, because those that the check does not select fill the pool too.
 */
async function measureDatasets(
  run: DiskRun,
  { table }: Selection,
  pool: string,
): Promise<Map<string, Space>> {
  const mounts = table.mounts.filter((mount) => isDataset(mount) && poolOf(mount) === pool);
  const spaces = await Promise.all(mounts.map(({ path }) => run.measure(path)));
  return new Map(spaces.flatMap((space, at) => ('freeBytes' in space ? [[mounts[at]!.source, space]] : [])));
}

function observeHealth(pool: string, { state, faults, note }: PoolFacts, isExpected: boolean): Observation {
  if (state === 'ONLINE') return noProblem;
  if (state !== 'DEGRADED' && !hasFailed(state))
    return {
      state: 'unmeasurable',
      isExpected,
      output: `The health of ${pool} is unknown${isExpected ? `. ${note}` : ''}`,
    };
  const devices =
    faults.join(', ') || `the agent cannot see which device has failed (run: zpool status ${pool})`;
  return {
    state: 'broken',
    severity: hasFailed(state) ? 'critical' : 'warning',
    output: `ZFS pool ${pool} is ${state}: ${devices}`,
    findings: [findingAbout('pool', state, faults)],
  };
}

function poolOf({ source }: Pick<HostMount, 'source'>): string {
  return source.split('/')[0]!;
}
