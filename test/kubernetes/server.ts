/** A rollcall server outside the cluster, with the default routes and a webhook that records what is told. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, beforeEach, expect, vi } from 'vitest';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { run } from '../hosts/commands.ts';
import { documentedCommand } from '../hosts/documents.ts';
import { HttpServer } from '../http/server.ts';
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
  #process: ChildProcess | undefined;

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
      await mkdir(`${home}/config`, { recursive: true });
      await writeFile(`${home}/config/settings.yaml`, settings);
      await shell(`dpkg --extract dist/package/rollcall_*.deb '${home}'`);
      const folders = ['--config', `${home}/config`, '--data-dir', `${home}/data`];
      await this.rollcall('init', '--node', 'server', '--bind', '10.66.0.1', ...folders);
      await this.start();
    });
    beforeEach(({ onTestFailed }) => onTestFailed(printPods));
    afterAll(async () => {
      await this.kill();
      webhook.close();
    });
  }

  async start(): Promise<void> {
    const log = openSync(`${folder}/logs/server.log`, 'a');
    const command = [program, 'agent', '--config', `${home}/config`];
    this.#process = spawn('setpriv', ['--pdeathsig', 'KILL', ...command], { stdio: ['ignore', log, log] });
    // Vitest allows no `expect.poll` in a hook.
    await vi.waitFor(async () => expect(await this.nodeIds()).toHaveProperty('server'), 120_000);
  }

  async kill(): Promise<void> {
    if (this.#process?.kill('SIGKILL')) await once(this.#process, 'exit');
  }

  rollcall(...words: string[]): Promise<string> {
    return run([program, ...words], { env: { XDG_CONFIG_HOME: home } });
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
    const nodes = await this.#get<{ Node: string; ID: string }[]>('/v1/catalog/nodes');
    return Object.fromEntries(nodes.map(({ Node, ID }) => [Node, ID]));
  }

  checks(node: string): Promise<Check[]> {
    return this.#get(`/v1/health/node/${node}`);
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
    return this.#get(`/v1/events?after=0&limit=1000&${query}`);
  }

  async #get<Body>(path: string): Promise<Body> {
    const token = (await readFile(`${home}/config/operator.token`, 'utf8')).trim();
    const response = await fetch(`http://127.0.0.1:8500${path}`, { headers: { 'X-Consul-Token': token } });
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return (await response.json()) as Body;
  }
}
