/**
 * Follows guides on a cluster that `rollcall init` and `rollcall enroll` have made, without root and without
 * systemd.
 *
 *     const cluster = new GuideCluster();
 *     afterAll(() => cluster.stop());
 *     const server = await cluster.init('server-1', { 8080: await freePort() });
 *     await server.follow('docs/how-to/use-dns-and-locks.md#find-services-with-dns');
 *     const web = await cluster.enroll('web-1');
 *     await web.follow('docs/how-to/silence-notifications.md', 'Put a host into maintenance mode');
 *
 * Each host has its own folder, which stands for `/etc/rollcall.d`, `/var/lib/rollcall` and the other paths
 * in `pathsOf`. The commands that need root are replaced:
 *
 * - `sudo COMMAND` runs the command so that it finds the token of the host. Without `sudo` it finds none, as
 *   on a real host.
 * - `systemctl start|stop|restart|reload rollcall` acts on the agent of the host.
 * - `chown`, `chgrp` and the options `-o` and `-g` of `install` do nothing.
 *
 * Blocks that install packages, set up a host or use other units of systemd are left to `npm run test:hosts`.
 */
import { mkdirSync } from 'node:fs';
import { expect } from 'vitest';
import type { Role } from '../../proto/enrollment/join-token.ts';
import { type EnrolledHost, EnrolledHosts } from '../e2e/enrolled-hosts.ts';
import { HttpServer } from '../http/server.ts';
import { freePort } from '../ports.ts';
import { Walkthrough } from './walkthrough.ts';

/** Texts of a document, such as ports and URLs, and what the test uses in their place. */
type Replacements = Readonly<Record<string, string | number>>;

export class GuideCluster {
  readonly #hosts = new EnrolledHosts();
  readonly #guides: EnrolledWalkthrough[] = [];

  /** Sets up and starts the first server, and waits until it is the leader. */
  async init(name: string, replacements: Replacements = {}): Promise<EnrolledWalkthrough> {
    const host = await this.#hosts.add(name);
    expect(await host.runInProcess('init', ...host.flags)).toMatch(/^0 /);
    return this.#start(host, replacements);
  }

  /** Enrolls and starts another host, and waits until its agent reaches the leader. */
  async enroll(
    name: string,
    role: Role = 'client',
    replacements: Replacements = {},
  ): Promise<EnrolledWalkthrough> {
    const host = await this.#hosts.add(name);
    expect(await host.enroll(this.#guides[0]!.host, role)).toMatch(/^0 /);
    return this.#start(host, replacements);
  }

  stop(): Promise<void> {
    for (const guide of this.#guides) guide.stop();
    return this.#hosts.stop();
  }

  async #start(host: EnrolledHost, replacements: Replacements): Promise<EnrolledWalkthrough> {
    const guide = new EnrolledWalkthrough(host, await freePort(), replacements);
    this.#guides.push(guide);
    await guide.systemctl('start');
    await expect.poll(() => host.runInProcess('checks', host.name)).toMatch(/^0 .*_agent_alive/s);
    return guide;
  }
}

export class EnrolledWalkthrough extends Walkthrough {
  protected override readonly notRun =
    /\b(npm|docker|podman|apt|apt-get|dnf|usermod|journalctl|ssh) |\brollcall (init|enroll)\b(?! --(meta|allow|config) )|systemctl (?!(start|stop|restart|reload) rollcall(\s|$))/;
  readonly host: EnrolledHost;
  /** Receives the requests of the `systemctl` script, because the agent is a child of the test. */
  readonly #serviceManager: Promise<HttpServer>;

  constructor(host: EnrolledHost, managerPort: number, replacements: Replacements) {
    const paths = pathsOf(host.home);
    super(host.home, host.ports, {
      ...paths,
      'rollcall enroll --': `rollcall enroll --config ${host.home}/etc --`,
      ...replacements,
    });
    this.host = host;
    for (const path of Object.values(paths)) mkdirSync(path, { recursive: true });
    const scripts = {
      sudo: `[ "$1" = -u ] && shift 2\nXDG_CONFIG_HOME= exec env "$@"`,
      systemctl: `exec curl --silent --show-error --fail-with-body "http://127.0.0.1:${managerPort}/$1"`,
      chown: '',
      chgrp: '',
      install: [
        'args=()',
        'while [ $# -gt 0 ]; do case $1 in -o | -g) shift 2 ;; *) args+=("$1"); shift ;; esac; done',
        `command -p install "\${args[@]}"`,
      ].join('\n'),
    };
    for (const [name, script] of Object.entries(scripts))
      this.save(`bin/${name}`, `#!/usr/bin/env bash\n${script}\n`, 0o755);
    this.#serviceManager = new HttpServer(({ url }) =>
      this.systemctl(url.slice(1)).then(
        () => ({}),
        (error) => ({ status: 500, body: `${error}\n${host.log()}` }),
      ),
    ).listen({ port: managerPort });
  }

  /** Does what `systemctl ACTION rollcall` does, and returns when the agent has stopped or answers. */
  async systemctl(action: string): Promise<void> {
    const { host } = this;
    await this.#serviceManager;
    if (action === 'reload') expect(await host.runInProcess('reload')).toMatch(/^0 /);
    if (action === 'stop' || action === 'restart') await host.agent?.stop();
    if (action === 'start' || action === 'restart') {
      host.start();
      await expect.poll(() => host.runInProcess('members')).toMatch(/^0 /);
    }
  }

  override stop(): void {
    super.stop();
    void this.#serviceManager.then(({ close }) => close());
  }
}

/** The folders that guides use on a real host, and their places in the folder of a test's host. */
function pathsOf(home: string): Record<string, string> {
  return {
    '/etc/rollcall.d': `${home}/etc`,
    '/etc/': `${home}/other-etc/`,
    '/var/lib/rollcall': `${home}/data`,
    '/var/backups': `${home}/backups`,
    '/var/log/': `${home}/logs/`,
    '/usr/local/bin': `${home}/bin`,
    '/root/': `${home}/root/`,
  };
}
