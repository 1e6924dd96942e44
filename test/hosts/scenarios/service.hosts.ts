/**
 * The systemd service of the Debian package on a single host: its restrictions, the drop-ins of
 * docs/how-to/install.md, and its watchdog.
 */
import { expect } from 'vitest';
import { agentPid, get } from '../cluster.ts';
import { follow } from '../documents.ts';
import { install } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('service');
const { step } = scenario;
const host = scenario.host('single', { interfaces: { eth0: '10.20.0.11' } });

const config = `
server: true
bootstrap_expect: 1
trust_network: true
encrypt: \${file:/run/credentials/rollcall.service/rollcall.encrypt}
enable_local_script_checks: true
applied_checks: {allow: [programs]}
checks:
  - {id: identity, args: [sh, -c, 'echo "user=$(id -un) socket=$NOTIFY_SOCKET."'], interval: 3s}
  - {id: stderr, args: [sh, -c, 'echo fine >/dev/stderr'], interval: 3s}
  - {id: temporary-file, args: [mktemp], interval: 3s}
  - {id: other-file, args: [touch, /srv/open-to-all/file], interval: 3s}
  - {id: sudo, args: [sudo, -n, id], interval: 3s}
  - {id: capabilities, args: [grep, ^Cap, /proc/self/status], interval: 1h}
  - {id: lost-ping, icmp: 10.20.0.99, interval: 1h, timeout: 5s}
  # The router drops packets to the office network, and sends no ICMP error.
  - {id: dropped-ping, icmp: 192.168.1.99, interval: 1h, timeout: 5s}
  - {id: ping, icmp: 10.20.0.1, interval: 3s}
  - {id: crash-loop, os_service: crash-loop, interval: 3s}
`;

step('the service is ready when systemctl returns, and uses the gossip key of a credential', async () => {
  await install(host);
  await host.write('/etc/rollcall.d/agent.yaml', config);
  await host.write('/etc/sudoers.d/rollcall', 'rollcall ALL=NOPASSWD: /usr/bin/id\n', '440');
  await host.run('install --directory --mode=777 /srv/open-to-all');
  const key = await host.run('rollcall keygen');
  await host.write('/etc/credstore/rollcall.encrypt', key, '600');
  expect(await host.run('systemctl enable --now rollcall; rollcall keyring list')).toContain(key);
});

step('the agent runs as its own user, without capabilities, and its data is private', async () => {
  const pid = await agentPid(host);
  expect(await host.run(`ps -o user= ${pid}`)).toBe('rollcall');
  expect(await host.run(`cat /proc/${pid}/status`)).toMatch(/^CapBnd:\s+0+$/m);
  expect(await host.run('stat --format="%U %a" /var/lib/rollcall')).toBe('rollcall 700');
});

step('the package has man pages and shell completion', async () => {
  await host.run('ls /usr/share/man/man1/rollcall.1.gz /usr/share/bash-completion/completions/rollcall');
});

step('a script runs as the same user, and cannot send messages to systemd', async () => {
  await expect.poll(() => resultOf('identity')).toContain('passing: user=rollcall socket=.');
});

step('a script can open /dev/stderr', async () => {
  await expect.poll(() => resultOf('stderr')).toContain('passing: fine');
});

step('a script can write temporary files, but no others', async () => {
  await expect.poll(() => resultOf('temporary-file')).toContain('passing: /tmp/tmp.');
  await expect.poll(() => resultOf('other-file')).toContain('Read-only file system');
});

step('a unit in a crash loop is critical', async () => {
  await host.run('systemd-run --unit=crash-loop --property=Restart=always --property=RestartSec=5 false');
  await expect.poll(() => resultOf('crash-loop')).toMatch(/^critical: .*auto-restart/);
});

step('an ICMP check works as installed, and scripts have no capability', async () => {
  await expect.poll(() => resultOf('ping')).toMatch(/^passing: /);
  await expect.poll(() => resultOf('lost-ping')).toMatch(/^critical: .*no response/);
  await expect
    .poll(() => resultOf('dropped-ping'))
    .toMatch(/^critical: ICMP \S+ no response\nPING \S+ \(192.168.1.99\).*\s*$/);
  await expect.poll(() => host.run('ps -eo args')).not.toMatch(/ping .*\.99/);
  await expect.poll(() => resultOf('capabilities')).toMatch(/^passing: (Cap\w+:\s+0+\s*){5}$/);
});

step('a fleet check replaces a check of the package, and apply knows what the service forbids', async () => {
  await host.write(
    '/root/fleet.yaml',
    `fleet_checks:
  - {id: host-memory, icmp: 10.20.0.1, interval: 1m}
  - {id: role-disks, replaces_default: host-disks, disk: "*", interval: 1m}
  - {id: root, args: [sudo, id], interval: 1h}`,
  );
  const output = await host.run('rollcall apply /root/fleet.yaml 2>&1');
  expect(output.match(/^warning: .*/gm)).toEqual([expect.stringMatching(/root: .* forbids sudo/)]);
  await expect.poll(() => resultOf('host-memory')).toMatch(/^passing: ICMP/);
  await expect.poll(() => resultOf('role-disks')).toContain('Watching');
  expect(await get(host, '/v1/agent/checks')).not.toHaveProperty('host-disks');
  await host.run('echo "fleet_checks: []" >/root/fleet.yaml; rollcall apply --prune /root/fleet.yaml');
  await expect.poll(() => resultOf('host-memory')).toMatch(/memory/i);
  await expect.poll(() => resultOf('host-disks')).toContain('Watching');
});

step('where sysctls are writable, as outside of containers, the agent pings by itself', async () => {
  // These sysctls belong to the network namespace of the test host.
  await host.run('mount --bind /proc/sys/net /proc/sys/net; mount -o remount,bind,rw /proc/sys/net');
  await host.run('systemctl restart rollcall; systemctl stop rollcall-ping.socket');
  await expect.poll(() => host.run('rollcall check run ping')).toContain('ping: passing');
  expect(await host.run('rollcall check run dropped-ping || true')).toMatch(/critical.*no response/s);
  // The message takes the address from this line.
  await expect.poll(() => resultOf('dropped-ping')).toMatch(/\nPING \S+ \(192.168.1.99\)/);
});

step('a script can use sudo only with the drop-in of the guide', async () => {
  await expect.poll(() => resultOf('sudo')).toContain('no new privileges');
  await follow(host, 'docs/how-to/install.md', 'Scripts with sudo');
  await expect.poll(() => resultOf('sudo')).toContain('passing: uid=0(root)');
  await host.run('rm -r /etc/systemd/system/rollcall.service.d');
});

step('systemctl reload applies a new file without a restart', async () => {
  const pid = await agentPid(host);
  await host.write(
    '/etc/rollcall.d/added.yaml',
    'checks: [{id: added, args: [echo, hello], interval: 1s}]\n',
  );
  await host.run('systemctl reload rollcall');
  await expect.poll(() => resultOf('added')).toContain('passing: hello');
  expect(await agentPid(host)).toBe(pid);
});

step('the watchdog leaves a working agent alone, and restarts one that hangs', async () => {
  const property = (name: string) => host.run(`systemctl show --value --property=${name} rollcall`);
  // The two minutes of the package would make this step slow.
  await host.write('/etc/systemd/system/rollcall.service.d/watchdog.conf', '[Service]\nWatchdogSec=20\n');
  await host.run('systemctl daemon-reload; systemctl restart rollcall');
  const pid = await agentPid(host);
  const startedUs = Number(await property('ActiveEnterTimestampMonotonic'));
  const lastSignOfLifeUs = async () => Number(await property('WatchdogTimestampMonotonic'));
  await expect.poll(lastSignOfLifeUs).toBeGreaterThan(startedUs + 20_000_000);
  expect(await agentPid(host)).toBe(pid);

  await host.run(`kill -STOP ${pid}`);
  await expect.poll(() => property('NRestarts')).toBe('1');
  await expect.poll(() => property('ActiveState')).toBe('active');
  expect(await host.journal('--unit=rollcall')).toContain('Watchdog timeout');
  expect(await host.run('rollcall members')).toMatch(/single .* alive/);
});

step('the checks of the package find the unit in the crash loop, and nothing else', async () => {
  await expect.poll(() => resultOf('host-units:crash-loop.service')).toMatch(/^critical: /);
  const ids = Object.keys(await get<object>(host, '/v1/agent/checks'));
  expect(ids.filter((id) => /^host-\w+:/.test(id))).toEqual(['host-units:crash-loop.service']);
});

step('the service judges the memory that is mounted over /proc/meminfo, as lxcfs does', async () => {
  expect(await runCheck('host-memory')).toContain("Memory of the container's host");
  await host.write('/srv/meminfo', 'MemTotal: 524288 kB\nMemAvailable: 1024 kB\n');
  await host.run('mount --bind /srv/meminfo /proc/meminfo; systemctl restart rollcall');
  expect(await runCheck('host-memory')).toContain('99.8 % of 512');
  await restartWith('ProtectKernelTunables=yes');
  expect(await runCheck('host-memory')).toMatch(/warning.*its own \/proc/s);
  await host.run('umount /proc/meminfo');
});

step("a degraded mirror of the container's host is not reported", async () => {
  // A kernel without md has no /proc/mdstat to mount a file over, so the service gets a folder of links.
  await host.write('/srv/proc/mdstat', 'md0 : active raid1 sdb[0]\n      49152 blocks [2/1] [U_]\n');
  await host.run(
    'mkdir /srv/real; for name in $(ls /proc | grep -vx mdstat); do ln -s /srv/real/$name /srv/proc; done',
  );
  await restartWith('BindPaths=/proc:/srv/real /srv/proc:/proc');
  expect(await host.run(`cat /proc/${await agentPid(host)}/root/proc/mdstat`)).toContain('[U_]');
  expect(await runCheck('host-disks')).toContain('Watching');
  expect(await get(host, '/v1/agent/checks')).not.toHaveProperty(['host-disks:/dev/md0']);
});

step('doctor says why systemd refuses the start', async () => {
  const doctor = () => host.run('rollcall doctor || true');
  await restartWith('ReadWritePaths=/missing');
  await expect.poll(doctor).toMatch(/226\/NAMESPACE.*nesting.*no-mounts\.conf/s);
  await restartWith('LoadCredential=other:/missing');
  await expect.poll(doctor).toContain('243/CREDENTIALS');
});

step('a host without credentials does not depend on them', async () => {
  await host.run(
    "rm -r /etc/credstore; sed -i '/^encrypt:/d' /etc/rollcall.d/agent.yaml; systemctl daemon-reload",
  );
  expect(await host.run('systemctl cat rollcall')).not.toMatch(/^LoadCredential=rollcall/m);
});

/** Restarts the service with this line as its only further setting. The start may fail. */
async function restartWith(setting: string): Promise<void> {
  await host.write('/etc/systemd/system/rollcall.service.d/step.conf', `[Service]\n${setting}\n`);
  await host.run('systemctl daemon-reload; systemctl restart rollcall || true');
}

function runCheck(id: string): Promise<string> {
  return host.run(`rollcall check run ${id} || true`);
}

/** Resolves with a text such as `passing: hello`. */
async function resultOf(id: string): Promise<string> {
  const checks = await get<Record<string, { Status: string; Output: string }>>(host, '/v1/agent/checks');
  return `${checks[id]?.Status}: ${checks[id]?.Output}`;
}
