/**
 * Observes the arrays of Linux software RAID (md) in /proc/mdstat. An array is one item, however many file
 * systems use it.
 */
import type { HostMount } from '../../proto/runtime/check-host.ts';
import { joinNames } from '../../proto/wording/join-names.ts';
import { findingAbout } from '../findings.ts';
import type { Observation } from '../items/verdict.ts';
import { deviceNameOf } from './block-device.ts';
import { findBtrfs } from './btrfs.ts';
import { type DiskRun, failedOnHost, type Storage } from './run.ts';
import type { Selection } from './selection.ts';

/** What earlier runs have seen of an array. */
interface SeenArray {
  /** Tells a new array from an earlier one with the same name. Empty on old kernels. */
  readonly uuid: string;
  /** With fewer working devices than this, the array has lost one. */
  readonly devicesMin: number;
}

const arraysKey = 'md-arrays';

/**
 * Returns the arrays that the check selects by name, such as `/dev/md0`, and the arrays that hold a selected
 * file system. A system container only gets its file systems on arrays that have failed.
 */
export async function observeArrays(run: DiskRun, selection: Selection): Promise<Storage[]> {
  const arrays = (await observeAllArrays(run)).filter(({ id }) => !selection.excludes(id));
  if (arrays.every((array) => selection.selects(array.id) && !isFailed(array))) return arrays;
  const below = await Promise.all(selection.fileSystems.map(([mount]) => devicesBelow(run, mount)));
  return arrays.flatMap((array) => {
    const holds = selection.fileSystems
      .filter((_, at) => below[at]!.includes(array.id))
      .map(([{ path }]) => path);
    if (selection.table.isOfContainer)
      return isFailed(array)
        ? holds.map((path) => failedOnHost('array', path, `RAID array ${array.id}`))
        : [];
    if (holds.length === 0) return selection.selects(array.id) ? array : [];
    if (!isFailed(array)) return array;
    const devices = array.aspects.devices!;
    const output = `${devices.output}. It holds ${joinNames(holds)}`;
    return { ...array, holds, aspects: { devices: { ...devices, output } } };
  });
}

function isFailed({ aspects }: Storage): boolean {
  return aspects.devices?.severity === 'critical';
}

async function observeAllArrays({ facts, memory }: DiskRun): Promise<Storage[]> {
  const mdstat = await facts.kernelFile('/proc/mdstat');
  const before = (memory.get(arraysKey) ?? {}) as Record<string, SeenArray>;
  const seen: Record<string, SeenArray> = {};
  const arrays: Storage[] = [];
  for (const [, name = '', text = ''] of mdstat.matchAll(/^(md\S+) : (.*(?:\n[ \t]+\S.*)*)/gm)) {
    const id = `/dev/${name}`;
    const read = async (file: string) => (await facts.kernelFile(`/sys/block/${name}/md/${file}`)).trim();
    let devices: Observation;
    if (text.startsWith('inactive')) {
      // The container of a firmware RAID is always inactive, and can get the name of its array in a reboot.
      const isContainer = /\bsuper external:\w/.test(text);
      devices = { state: isContainer ? 'undecided' : 'down', output: `RAID array ${id} is inactive` };
      if (before[name]) seen[name] = before[name];
    } else {
      const [array, uuid] = [parseArray(text, await read('array_state')), await read('uuid')];
      const isNew = isFirstSync(array, before[name]?.uuid === uuid ? before[name] : undefined);
      devices = observeArray(id, array, isNew);
      seen[name] = { uuid, devicesMin: isNew ? array.working : array.size };
    }
    const isUnusable = devices.severity === 'critical' || devices.state === 'down';
    arrays.push({ kind: 'array', id, names: [id], aspects: { devices }, ...(isUnusable && { holds: [] }) });
  }
  if (arrays.length > 0) memory.set(arraysKey, seen);
  else memory.delete(arraysKey);
  return arrays;
}

type ActiveArray = ReturnType<typeof parseArray>;

/**
 * `text` is, for example, `active raid1 sdb1[1](F) sda1[0]`, followed by a line that ends in `[2/1] [U_]`.
 * RAID 0 and linear arrays lack those numbers, and get the size 0.
 */
function parseArray(text: string, arrayState: string) {
  const [, size = 0, working = 0, slots = ''] = /\[(\d+)\/(\d+)\] \[([U_]+)\]/.exec(text) ?? [];
  const members = Array.from(text.matchAll(/(\S+)\[\d+\](\S*)/g), ([, device = '', flags = '']) => ({
    device,
    flags,
  }));
  const without = (pattern: RegExp) =>
    members.flatMap(({ device, flags }) => (pattern.test(flags) ? [] : device));
  return {
    level: /\braid(\d+)/.exec(text)?.[1] ?? '',
    size: Number(size),
    working: Number(working),
    slots,
    faulty: members.flatMap(({ device, flags }) => (flags.includes('F') ? device : [])),
    present: without(/F/),
    /** Whether every slot has a device, not counting failed ones, spares, journals and replacements. */
    hasAllDevices: without(/[FSJR]/).length === Number(size),
    // An array waits with `resync=DELAYED` while another array on the same disks is synchronized.
    isRebuilding: /\b(?:recovery|reshape) *=|=DELAYED/.test(text),
    // Linux 6.1 never writes the word into /proc/mdstat.
    isBroken: arrayState === 'broken' || text.startsWith('broken'),
  };
}

/**
 * Whether the array only fills devices that it never had before. The kernel shows the first sync of RAID 5,
 * and a mirror that grows, exactly like the rebuild after a lost disk.
 */
function isFirstSync(array: ActiveArray, seen: SeenArray | undefined): boolean {
  if (!array.isRebuilding || !array.hasAllDevices || array.faulty.length > 0) return false;
  if (seen) return array.working >= seen.devicesMin;
  // Without an earlier run, only the slots tell: new devices come last, and after at least two others.
  return ['1', '4', '5'].includes(array.level) && /^UU+_+$/.test(array.slots);
}

function observeArray(id: string, array: ActiveArray, isNew: boolean): Observation {
  const { level, size, working, slots, faulty, present } = array;
  const subject = `RAID array ${id}`;
  const losses = size - working;
  const faults = faulty.map((device) => `${device} has failed`);
  const empty = [...slots].flatMap((slot, number) => (slot === '_' ? number : []));
  if (faulty.length < losses) faults.push(`no up-to-date device is in slot ${empty.join(', ')}`);

  // A broken array refuses writes at every level, even a mirror whose disks are back.
  if (array.isBroken || losses > ({ 4: 1, 5: 1, 6: 2 }[level] ?? Math.max(0, size - 1))) {
    const output = `${subject} has failed and accepts no writes (see dmesg)${faults.length > 0 ? ': ' : ''}${faults.join('; ')}`;
    return { state: 'broken', severity: 'critical', output };
  }
  if (faults.length === 0) return { state: 'working', output: `${subject} is complete` };
  if (isNew) return { state: 'working', output: `${subject} is synchronizing a new device` };
  if (array.isRebuilding) faults.push('a rebuild has begun');
  const output =
    losses === 0
      ? `${subject} is complete, but lists ${joinNames(faulty)} as failed. Run "mdadm ${id} --remove failed", and replace what has failed`
      : `${subject} is degraded: ${faults.join('; ')}; present: ${present.join(', ')}`;
  const finding = findingAbout('array', faulty, present, empty, array.isRebuilding);
  return { state: 'broken', severity: 'warning', output, findings: [finding] };
}

/**
 * Returns the block devices that hold a mount, through layers such as LVM, encryption and the partitions of
 * an array.
 */
async function devicesBelow(run: DiskRun, mount: HostMount): Promise<string[]> {
  const devices = new Set(
    mount.type === 'btrfs'
      ? (await findBtrfs(run, mount))?.devices
      : [(await deviceNameOf(run, mount)) ?? []].flat(),
  );
  // The loop also visits the devices that it adds.
  for (const device of devices) {
    devices.add(device.replace(/^(md.*\d)p\d+$/, '$1'));
    for (const lower of await run.facts.kernelFolders(`/sys/class/block/${device}/slaves`))
      devices.add(lower);
  }
  return [...devices].map((device) => `/dev/${device}`);
}
