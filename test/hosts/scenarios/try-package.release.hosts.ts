/** The script with which the workflow `release` installs the packages on Ubuntu and AlmaLinux, run on Debian. */
import { expect } from 'vitest';
import { read } from '../../docs/documents.ts';
import { copyPackage, currentRelease } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('try-package');
const host = scenario.host('host', { interfaces: { eth0: '10.20.0.11' } });
const command = '/usr/local/bin/try-package /home/admin/rollcall[-_]*';

scenario.step('with the .deb, it ends when a default check passes', async () => {
  await host.write('/usr/local/bin/try-package', read('.ci/try-package'), '755');
  await copyPackage(host, currentRelease, 'deb');
  expect(await host.run(command)).toMatch(/passing.*host-memory|host-memory.*passing/);
});

scenario.step('it fails, and prints the log, if the service does not start', async () => {
  await host.run('dpkg --purge rollcall; journalctl --rotate --vacuum-time=1s');
  await host.write(
    '/etc/systemd/system/rollcall.service.d/broken.conf',
    '[Service]\nExecStartPre=/bin/false\n',
  );
  const { exitCode, output } = await host.attempt(command);
  expect(output).toContain('Failed to start rollcall.service');
  expect(exitCode).toBe(1);
});

scenario.step('with the .rpm, it ends when a default check passes', async () => {
  await host.run('dpkg --purge rollcall; rm -r /etc/systemd/system/rollcall.service.d');
  await copyPackage(host, currentRelease, 'rpm');
  // The RPM database of a Debian system is empty.
  expect(await host.run(`${command} --nodeps`)).toMatch(/passing.*host-memory|host-memory.*passing/);
});
