import { expect, test } from 'vitest';
import { containerMemory } from '../../../checks/host/container-memory.ts';
import { parseMountinfo } from '../../../checks/host/mounts.ts';

const lxcfs = parseMountinfo('90 80 0:50 /proc/meminfo /proc/meminfo rw - fuse.lxcfs lxcfs rw');
const memory = { totalBytes: 1_024_000, availableBytes: 921_600 };
const meminfo = 'MemFree: 10 kB\nActive(file): 20 kB\nInactive(file): 30 kB\nSReclaimable: 0 kB\n';

function seenWith({
  own = lxcfs,
  init = lxcfs,
  text = meminfo,
  limit = 'max\n',
  isInContainer = true,
  stat = '',
}) {
  return containerMemory(memory, text, {
    read: async (path) =>
      ({ 'memory.max': limit, 'memory.stat': stat })[path.replace('/sys/fs/cgroup/', '')] ?? '',
    ownMounts: async () => own,
    initMounts: async () => init,
    isInSystemContainer: () => isInContainer,
  });
}

test.each([
  ['lxcfs has died', { text: '' }, 'restart the container'],
  ['the sandbox hides lxcfs', { own: [] }, 'its own /proc'],
  ['there is a limit, but no lxcfs', { own: [], init: [], limit: '512000\n' }, 'Install lxcfs'],
])('the memory of a container is unknown if %s', async (_, system, advice) => {
  expect((await seenWith(system)).unknownReason).toContain(advice);
});

test('without lxcfs and without a limit, the numbers are marked as those of the host', async () => {
  expect(await seenWith({ own: [], init: [] })).toEqual({ ...memory, isOfOuterHost: true });
});

test('files in a tmpfs are not available, although lxcfs 5 says so', async () => {
  expect(await seenWith({ limit: '1024000\n' })).toEqual({ ...memory, availableBytes: 60 * 1_024 });
});

test('the caches of the kernel are available, although lxcfs 5 leaves them out', async () => {
  expect((await seenWith({ stat: 'slab 9000\nslab_reclaimable 1024\n' })).availableBytes).toBe(61 * 1_024);
});

test('outside of a system container, a limit changes nothing', async () => {
  expect(await seenWith({ isInContainer: false, limit: '512000\n' })).toEqual(memory);
});
