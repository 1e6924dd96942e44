import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, expect, test } from 'vitest';
import { loadConfig } from '../../../../agent/config/load.ts';
import { thisHost } from '../../../../agent/config/sources/host-addresses.ts';
import { hostCheckAdapter } from '../../../../checks/host/host-root/host-checks.ts';
import { findMissingMount, MountedHost } from '../../../../checks/host/host-root/mounted-host.ts';
import { parseMountinfo } from '../../../../checks/host/mounts.ts';
import { realCheckHost } from '../../../../checks/host/real-check-host.ts';
import { type CheckHost, checkTypes } from '../../../../checks/types/index.ts';
import { define } from '../../fakes.ts';

const root = realpathSync(mkdtempSync(`${tmpdir()}/rollcall-host-`));
afterAll(() => rmSync(root, { recursive: true }));
const createHost = `
  mkdir -p etc store proc/1
  echo nas >etc/hostname
  echo '/dev/sdb /backup ext4 defaults' >store/fstab
  ln -s /store/fstab etc/fstab
  ln -s ../../../../../../store etc/up
  echo '2 1 8:2 / /data ro - ext4 /dev/sdc rw' >proc/1/mountinfo
  echo 'checks: [{id: host-disks, disk: /, interval: 1m}]' >own.yaml`;
execFileSync('sh', ['-ec', createHost], { cwd: root });

test('links stay inside the host, and results and errors have the paths of the host', async () => {
  const { facts } = new MountedHost(root);
  expect(await facts.file('/etc/up/fstab')).toMatchObject({ path: '/store/fstab' });
  await expect(facts.file('/etc/passwd')).rejects.toThrow(/^ENOENT.* '\/etc\/passwd'$/);
  expect(await facts.mounts()).toMatchObject({
    mounts: [{ path: '/data', isReadOnly: true }],
    fstab: [{ path: '/backup' }],
    isOfHostRoot: true,
  });
});

test('a host whose /run is hidden is not taken for a host without systemd', async () => {
  const host = new MountedHost(root);
  writeFileSync(`${root}/proc/1/comm`, 'init\n');
  expect(await host.missingSystemd()).toBeNull();
  writeFileSync(`${root}/proc/1/comm`, 'systemd\n');
  expect(await host.missingSystemd()).toContain(`mount nothing over ${root}/run`);
  mkdirSync(`${root}/run/systemd/system`, { recursive: true });
  expect(await host.missingSystemd()).toBeNull();
});

const container = '10 9 0:50 / / rw - overlay overlay rw';
const top = '11 10 8:1 / /host ro master:1 - ext4 /dev/sda rw';
const proc = '12 11 0:4 / /host/proc rw - proc proc rw';
const init = '1 0 8:1 / / rw shared:1 - ext4 /dev/sda rw';

test.each([
  ['everything', [top, proc], init, /^null$/],
  ['a mount that is not recursive', [top], init, /with all its mounts/],
  ['another system', [top.replace('8:1', '7:0'), proc], init, /not the root of the host\./],
  ['no propagation', [top.replace(' master:1', ''), proc], init, /does not follow.*rslave/],
  ['hidden processes', [top, proc], container, /--pid host/],
])('what is missing in a container with %s', (_, lines, ofInit, expected) => {
  const own = parseMountinfo([container, ...lines].join('\n'));
  expect(String(findMissingMount('/host', own, parseMountinfo(ofInit), true))).toMatch(expected);
});

async function run(host: Partial<CheckHost>, keys: object) {
  const { spec } = define({ interval: '1m', ...keys });
  const type = await checkTypes(host as CheckHost).load(spec.type);
  const { signal } = new AbortController();
  return type.run(spec, { checkId: 'web', timeoutMs: 60_000, outputBytesMax: 4_096, signal });
}

test.each([
  { disk: '*' },
  { os_service: '*' },
  { container: '*' },
  { bond: '*' },
  { listeners: '*' },
  { process: 'node' },
  { file_age: '/etc/hostname', critical: '1h' },
])('%o warns without items if the host is not mounted', async (keys) => {
  expect(await run(realCheckHost('test', root), keys)).toEqual({
    status: 'warning',
    output: expect.stringContaining(`--volume /:${root}:ro,rslave`),
    resultCause: { kind: 'other' },
    cannotCheck: true,
  });
});

test.each([
  { disk: '/', warning: '99.9%', critical: '100%' },
  { disk: '/no/such/disk' },
  { os_service: '*' },
])('%o warns in the image without host_root', async (keys) => {
  const result = await run({ ...realCheckHost('test'), adaptHostCheck: hostCheckAdapter('') }, keys);
  expect(result).toMatchObject({
    status: 'warning',
    output: expect.stringContaining('host_root is not set'),
  });
});

test('host_root names the node after the host, and adds the default checks that no file replaces', async () => {
  const { config } = await loadConfig(
    { paths: [`${root}/own.yaml`], flags: { dev: true } },
    { ...thisHost(), env: { ROLLCALL_HOST_ROOT: `${root}/` } },
  );
  expect(config).toMatchObject({ hostRoot: root, nodeName: 'nas' });
  const defaults = config!.checks.filter(({ isDefault }) => isDefault);
  expect(defaults.map(({ id }) => id)).toEqual([
    'host-units',
    'host-memory',
    'host-load',
    'host-bonds',
    'host-listeners',
  ]);
});
