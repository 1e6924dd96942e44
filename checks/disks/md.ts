/**
 * Observes the arrays of Linux software RAID (md) in /proc/mdstat. An array is one item, however many file
 * systems use it.
 */
import type { HostMount } from '../../proto/runtime/check-host.ts';
import { joinNames } from '../../proto/text/join-names.ts';
import type { Observation } from '../items/verdict.ts';
import { findBtrfs } from './btrfs.ts';
import type { DiskRun, Storage } from './run.ts';
import type { Selection } from './selection.ts';

/**
 * Returns the arrays that the check selects by name, such as `/dev/md0`, and the arrays that hold a selected
 * file system.
 */
export async function observeArrays(run: DiskRun, selection: Selection): Promise<Storage[]> {
  const mdstat = await run.facts.kernelFile('/proc/mdstat');
  const arrays = Array.from(
    mdstat.matchAll(/^(md\S+) : (.*(?:\n +\S.*)*)/gm),
    ([, name, text = '']): Storage => {
      const id = `/dev/${name}`;
      const devices = observeArray(id, text);
      const isUnusable = devices.severity === 'critical' || devices.state === 'down';
      return { kind: 'array', id, names: [id], aspects: { devices }, ...(isUnusable && { holds: [] }) };
    },
  ).filter(({ id }) => !selection.excludes(id));
  if (arrays.every((array) => selection.selects(array.id) && !isFailed(array))) return arrays;
  const below = await Promise.all(selection.fileSystems.map(([mount]) => devicesBelow(run, mount)));
  return arrays.flatMap((array) => {
    const holds = selection.fileSystems
      .filter((_, at) => below[at]!.includes(array.id))
      .map(([{ path }]) => path);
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

/**
 * `text` is, for example, `active raid1 sdb1[1](F) sda1[0]`, followed by a line that ends in `[2/1] [U_]`.
 */
function observeArray(name: string, text: string): Observation {
  const subject = `RAID array ${name}`;
  if (text.startsWith('inactive')) {
    // The container of a firmware RAID is always inactive, and can get the name of its array in a reboot.
    const isContainer = /\bsuper external:\w/.test(text);
    return { state: isContainer ? 'undecided' : 'down', output: `${subject} is inactive` };
  }
  const slots = [...(/\[([U_]+)\]/.exec(text)?.[1] ?? '')];
  const empty = slots.flatMap((slot, number) => (slot === '_' ? number : []));
  const level = /\braid(\d+)/.exec(text)?.[1] ?? '';
  const lossesMax = { 4: 1, 5: 1, 6: 2 }[level] ?? Math.max(0, slots.length - 1);
  // A mirror is also marked as broken after an error of its last device, but goes on using that device.
  const hasFailed = empty.length > lossesMax || (text.startsWith('broken') && level !== '1');
  if (empty.length === 0 && !hasFailed) return { state: 'working', output: `${subject} is complete` };

  const members = Array.from(text.matchAll(/(\S+)\[\d+\](\S*)/g), ([, device, flags = '']) => ({
    device,
    isFaulty: flags.includes('(F)'),
  }));
  const faults = members.filter(({ isFaulty }) => isFaulty).map(({ device }) => `${device} has failed`);
  if (faults.length < empty.length) faults.push(`no up-to-date device is in slot ${empty.join(', ')}`);
  if (/\brecovery *=/.test(text)) faults.push('a rebuild has begun');
  faults.push(`present: ${members.flatMap(({ device, isFaulty }) => (isFaulty ? [] : device)).join(', ')}`);
  const output = `${subject} ${hasFailed ? 'has failed' : 'is degraded'}: ${faults.join('; ')}`;
  return { state: 'broken', severity: hasFailed ? 'critical' : 'warning', output };
}

/**
 * Returns the block devices that hold a mount, through layers such as LVM, encryption and the partitions of
 * an array.
 */
async function devicesBelow(run: DiskRun, mount: HostMount): Promise<string[]> {
  const devices = new Set(
    mount.type === 'btrfs'
      ? (await findBtrfs(run, mount))?.devices
      : /^DEVNAME=(.+)/m.exec(await run.facts.kernelFile(`/sys/dev/block/${mount.device}/uevent`))?.slice(1),
  );
  // The loop also visits the devices that it adds.
  for (const device of devices) {
    devices.add(device.replace(/^(md.*\d)p\d+$/, '$1'));
    for (const lower of await run.facts.kernelFolders(`/sys/class/block/${device}/slaves`))
      devices.add(lower);
  }
  return [...devices].map((device) => `/dev/${device}`);
}
