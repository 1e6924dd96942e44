/** Runs the example subscribers, each if its interpreter is installed. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { AgentHarness } from '../agent/agent-harness.ts';
import { startApi } from '../agent/api/http/harness.ts';
import { describeWithPeers } from '../peers.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));
const polling = { timeout: 60_000, interval: 50 };

const subscribers: ReadonlyArray<readonly [name: string, needs: readonly string[], command: string[]]> = [
  ['TypeScript', [], [process.execPath, 'dist/examples/subscribers/subscribe.js']],
  ['shell with curl', ['sh', 'curl'], ['sh', 'examples/subscribers/subscribe.sh']],
  ['Python', ['python3'], ['python3', 'examples/subscribers/subscribe.py']],
];

/** A subscriber process that is killed after the test. */
class Subscriber {
  readonly #child: ChildProcess;
  #out = '';
  error = '';

  constructor([program, ...args]: readonly string[], env: NodeJS.ProcessEnv = { EVENT_KIND: '' }) {
    // Has its own process group, so that the child processes of the shell are killed too.
    this.#child = spawn(program!, args, {
      cwd: root,
      env: { ...process.env, ...env },
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#child.stdout!.setEncoding('utf8').on('data', (text) => {
      this.#out += text;
    });
    this.#child.stderr!.setEncoding('utf8').on('data', (text) => {
      this.error += text;
    });
    onTestFinished(() => this.kill());
  }

  /** Offsets in the order in which they were printed. */
  offsets(): number[] {
    const lines = this.#out.split('\n').slice(0, -1);
    return lines.map((line) => Number(/^(?:\{"Schema":1,"Offset":)?(\d+)/.exec(line)?.[1]));
  }

  get exitCode(): number | null {
    return this.#child.exitCode;
  }

  kill(): void {
    if (this.exitCode !== null || this.#child.signalCode !== null) return;
    process.kill(-this.#child.pid!, 'SIGKILL');
  }
}

function stateFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'subscriber-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return join(folder, 'position');
}

function offsetIn(file: string): number {
  return existsSync(file) ? Number(/\d+/.exec(readFileSync(file, 'utf8'))?.[0]) : 0;
}

const upTo = (last: number) => Array.from({ length: last }, (_, index) => index + 1);

describe.each(subscribers)('%s', (_name, needs, command) => {
  describeWithPeers('as a process', needs, () => {
    test('resumes at another agent and after a restart', async () => {
      const first = await startApi();
      const second = await startApi({ rpc: first.server });
      const { server } = first;
      const file = stateFile();
      const argv = [...command, file, first.url(''), second.url('')];
      server.flap('ext', 'critical', 10);
      const before = new Subscriber(argv);
      await expect.poll(() => before.offsets(), polling).toEqual(upTo(11));
      await first.http.stop();
      server.flap('ext', 'passing', 4);
      await expect.poll(() => before.offsets(), polling).toEqual(upTo(15));
      await expect.poll(() => offsetIn(file), polling).toBe(15);
      before.kill();
      server.flap('ext', 'critical', 3);
      const after = new Subscriber(argv);
      await expect.poll(() => after.offsets(), polling).toEqual([16, 17, 18]);
    });

    test('under default deny, fails without a token and stores no offset, and reads with one', async () => {
      const token = randomUUID();
      const agent = new AgentHarness();
      agent.write(`acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${token}}}`);
      await agent.start();
      const status = async () => (await agent.request('GET', `/v1/events?token=${token}`)).status;
      await expect.poll(status, polling).toBe(200);
      const file = stateFile();
      const run = (secret: string) =>
        new Subscriber(['env', `ROLLCALL_HTTP_TOKEN=${secret}`, ...command, file, agent.url]);
      const refused = run('');
      await expect.poll(() => refused.exitCode, polling).toBe(1);
      await expect.poll(() => refused.error, polling).toContain('Permission denied');
      expect(existsSync(file)).toBe(false);
      const allowed = run(token);
      await expect.poll(() => allowed.offsets()[0], polling).toBe(1);
    });

    test('reports a gap, also for a new event log, and continues after it', async () => {
      const on = await startApi();
      const file = stateFile();
      on.server.flap('ext', 'critical', 9);
      const before = new Subscriber([...command, file, on.url('')]);
      await expect.poll(() => offsetIn(file), polling).toBe(10);
      before.kill();
      on.server.flap('ext', 'passing', 5);
      on.server.firstKept = 13;
      const after = new Subscriber([...command, file, on.url('')]);
      await expect.poll(() => after.offsets(), polling).toEqual([13, 14, 15]);
      // Standard error may arrive later than standard output.
      await expect.poll(() => after.error, polling).toMatch(/events are missing/);
      after.kill();
      on.server.logId = 'log-2';
      const restarted = new Subscriber([...command, file, on.url('')]);
      await expect.poll(() => restarted.offsets(), polling).toEqual([13, 14, 15]);
      await expect.poll(() => restarted.error, polling).toMatch(/events are missing.*log-1/);
    });
  });
});
