/** A rollcall server outside the cluster, with the default routes and a webhook that records what is told. */
import { mkdir, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, beforeEach, expect, vi } from 'vitest';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { documentedCommand } from '../hosts/documents.ts';
import { HttpServer } from '../http/server.ts';
import { Host } from '../launcher/host.ts';
import { folder, guide, printPods, shell } from './kubectl.ts';

const home = `${folder}/state/server`;
const program = `${home}/usr/lib/rollcall/bin/rollcall`;
const settings = `
ports: {remote: 8443}
remote: {advertise_url: "https://10.66.0.1:8443"}
notify: {receivers: [{name: ops, type: webhook, url: "http://127.0.0.1:8080/"}]}
`;

interface Notification {
  readonly Kind: string;
  readonly Title: string;
  readonly Text: string;
  readonly Alerts: readonly { readonly Node: string; readonly Check: string }[];
}

interface Check {
  readonly CheckID: string;
  readonly Status: string;
  readonly Output: string;
}

export class Server {
  /** The notifications that no step has expected yet, each with a line such as `firing node-1 host-disks:/`. */
  readonly #told: { line: string; text: string }[] = [];
  readonly #host = new Host('server', home, {
    bind: '10.66.0.1',
    prefix: ['setpriv', '--pdeathsig', 'KILL'],
    command: [program],
    output: { file: `${folder}/logs/server.log` },
    operator: 'self',
  });

  /** Call it once, at the top of a file. The server starts before the first step. */
  constructor() {
    const webhook = new HttpServer(({ body }) => {
      const { Kind, Title, Text, Alerts } = JSON.parse(body) as Notification;
      const subjects = Alerts.map(({ Node, Check }) => `${Node} ${Check}`.trim()).join(', ');
      // The server tells of its own absence after `kill`, if that has lasted long enough.
      const text = `${Title}\n${Text}`;
      if (subjects !== 'server') this.#told.push({ line: `${Kind} ${subjects || Title}`, text });
      console.log(text.replace(/^/gm, '    > '));
    });
    beforeAll(async () => {
      await webhook.listen({ port: 8080 });
      await mkdir(`${home}/etc`, { recursive: true });
      await writeFile(`${home}/etc/settings.yaml`, settings);
      await shell(`dpkg --extract dist/package/rollcall_*.deb '${home}'`);
      await this.#host.setUp('init');
      await this.start();
    });
    beforeEach(({ onTestFailed }) => onTestFailed(printPods));
    afterAll(async () => {
      await this.kill();
      webhook.close();
    });
  }

  async start(): Promise<void> {
    this.#host.start();
    // Vitest allows no `expect.poll` in a hook.
    await vi.waitFor(async () => expect(await this.nodeIds()).toHaveProperty('server'), 120_000);
  }

  async kill(): Promise<void> {
    await this.#host.agent?.kill();
  }

  rollcall(...words: string[]): Promise<string> {
    return this.#host.outputOf(...words);
  }

  /** Creates the guide's join token for the site `prod`. */
  async createJoinToken(): Promise<string> {
    const command = documentedCommand(guide, 'Create a join token', /^sudo rollcall join-token/);
    return /rollcall1-\S+/.exec(await this.rollcall(...command.split(' ').slice(2)))![0];
  }

  /**
   * Expects exactly these notifications since the previous call, in any order, and resolves with their texts.
   * So a false notification fails the scenario even if it arrives during a later step.
   */
  async expectTold(...lines: string[]): Promise<string> {
    await expect
      .poll(() => this.#told.length, { message: lines.join() })
      .toBeGreaterThanOrEqual(lines.length);
    const told = this.#told.splice(0);
    // The step goes on, so that it leaves the cluster as the next step needs it.
    expect.soft(told.map(({ line }) => line).sort()).toEqual(lines.toSorted());
    return told.map(({ text }) => text).join('\n');
  }

  /** Resolves with the id of each host and site in the catalog, by its name. */
  async nodeIds(): Promise<Record<string, string>> {
    const nodes = await this.#host.api<{ Node: string; ID: string }[]>('/v1/catalog/nodes');
    return Object.fromEntries(nodes.map(({ Node, ID }) => [Node, ID]));
  }

  checks(node: string): Promise<Check[]> {
    return this.#host.api(`/v1/health/node/${node}`);
  }

  /** Waits until a check of a host or site has this status, and resolves with its output. */
  async waitForCheck(node: string, id: string, status: string): Promise<string> {
    let check: Check | undefined;
    const read = async () => {
      check = (await this.checks(node)).find(({ CheckID }) => CheckID === id);
      return `${check?.Status}: ${check?.Output}`;
    };
    await expect.poll(read, { message: `${node}/${id}` }).toMatch(new RegExp(`^${status}:`));
    return check!.Output;
  }

  /** Resolves with the events that match a query such as `node=node-1`. */
  events(query: string): Promise<HealthEvent[]> {
    return this.#host.api(`/v1/events?after=0&limit=1000&${query}`);
  }
}
