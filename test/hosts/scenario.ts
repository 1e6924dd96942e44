/** A scenario is one file with its own hosts and router, and with steps that build on each other. */
import { existsSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, test } from 'vitest';
import { root } from '../docs/documents.ts';
import { Host, type HostOptions } from './host.ts';
import { Router } from './router.ts';

/** Of each host's log of rollcall, after a failure. */
const printedLines = 25;

export class Scenario {
  readonly router: Router;
  readonly #name: string;
  readonly #hosts: Host[] = [];
  #hasFailed = false;

  /**
   * Call it once, at the top of a file. `name` is that of the file, such as `readme`. All hosts boot before
   * the first step.
   */
  constructor(name: string) {
    // The scenarios mount file systems and change networks, which must not happen in the namespaces of the
    // machine.
    if (process.env.ROLLCALL_HOSTS_SYSTEM === undefined)
      throw new Error('Run the scenarios with `sudo npm run test:hosts`.');
    this.#name = name;
    this.router = new Router(`${name}-router`);
    beforeAll(async () => {
      await rm(this.folder, { recursive: true, force: true });
      await this.router.start();
      await Promise.all(this.#hosts.map((host) => host.boot()));
    });
    afterAll(async () => {
      await this.saveJournals();
      for (const host of this.#hosts) await host.destroy();
    });
    // Vitest runs these hooks in reverse order, and the time limit 0 means none.
    if (process.env.ROLLCALL_HOSTS_KEEP) afterAll(() => this.#keepRunning(), 0);
  }

  /** Declares a host with a new Debian system, on which rollcall is not installed. */
  host(name: string, options: HostOptions): Host {
    const host = new Host(this.#name, name, this.router, options);
    this.#hosts.push(host);
    return host;
  }

  /**
   * Declares the next step, which is a test of Vitest. After a step has failed, the later ones are skipped.
   */
  readonly step = (title: string, body: () => Promise<void>): void => {
    test(title, async ({ skip, onTestFailed }) => {
      skip(this.#hasFailed, 'an earlier step has failed');
      onTestFailed(async () => {
        this.#hasFailed = true;
        await this.#printLogs();
      });
      await body();
    });
  };

  /** The folder in which the journals are saved at the end. It is deleted before the first step. */
  get folder(): string {
    return `${root}.rollcall/hosts/${this.#name}`;
  }

  get #hostsWithJournal(): Host[] {
    return this.#hosts.filter((host) => existsSync(`${host.disk}/var/log/journal`));
  }

  /** Writes the journal of each host to `folder`. */
  async saveJournals(): Promise<void> {
    await mkdir(this.folder, { recursive: true });
    for (const host of this.#hostsWithJournal)
      await writeFile(`${this.folder}/${host.name}.log`, await host.journal());
  }

  async #printLogs(): Promise<void> {
    for (const host of this.#hostsWithJournal) {
      const log = await host.journal('--unit=rollcall', `--lines=${printedLines}`);
      console.log(`--- ${this.#name}: the last lines of rollcall on ${host.name}\n${log}`);
    }
    console.log(`The complete journals are saved in ${this.folder}.`);
  }

  async #keepRunning(): Promise<never> {
    await this.saveJournals();
    const commands = this.#hosts.map((host) => `${host.name}:\n  ${host.shellCommand}`);
    console.log(
      `The hosts of "${this.#name}" run until you press Ctrl-C. To open a shell:\n${commands.join('\n')}`,
    );
    return new Promise(() => {});
  }
}
