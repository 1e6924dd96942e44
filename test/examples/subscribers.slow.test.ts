/** Runs the example subscribers side by side, with a real server. */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { AlertingServer, polling } from '../agent/api/client/alerting-server.ts';
import { describeWithPeers } from '../peers.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));

const commands = [
  [process.execPath, 'dist/examples/subscribers/subscribe.js'],
  ['python3', 'examples/subscribers/subscribe.py'],
  ['sh', 'examples/subscribers/subscribe.sh'],
];

/** A subscriber process that is killed after the test. */
class Subscriber {
  readonly #child: ChildProcess;
  #out = '';
  error = '';

  constructor([program, ...args]: readonly string[], token: string) {
    // Has its own process group, so that the child processes of the shell are killed too.
    this.#child = spawn(program!, args, {
      cwd: root,
      env: { ...process.env, ROLLCALL_HTTP_TOKEN: token },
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

  /** What was printed, such as `opened a` for the check `check-a`. */
  told(): string[] {
    const lines = this.#out.split('\n').slice(0, -1);
    return lines.map((line) => `${/alert\.(\w+)/.exec(line)?.[1]} ${/check-(\w)/.exec(line)?.[1]}`);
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

describeWithPeers('the example subscribers', ['curl', 'python3'], () => {
  test('need a token, begin with the open alerts, skip a dead agent, and resume after a restart and a gap', async () => {
    const server = await AlertingServer.start();
    const files = commands.map(stateFile);
    const start = (token = server.token) =>
      commands.map(
        (command, at) => new Subscriber([...command, files[at]!, 'http://127.0.0.1:9', server.url], token),
      );
    const expectTold = (running: Subscriber[], ...told: string[][]) =>
      expect.poll(() => running.map((each) => each.told()), polling).toEqual(told);

    for (const refused of start('')) {
      await expect.poll(() => refused.exitCode, polling).toBe(1);
      await expect.poll(() => refused.error, polling).toContain('Permission denied');
    }
    expect(files.filter(existsSync)).toEqual([]);

    const restore = await server.backUp();
    await server.set({ a: 'fail', w: 'warn' });
    const first = start();
    await expectTold(first, ['opened a'], ['opened a'], ['opened a']);
    await server.set({ a: 'pass', b: 'fail', c: 'fail' });
    const all = ['opened a', 'resolved a', 'opened b', 'opened c'];
    await expectTold(first, all, all, all);
    // Each program prints an alert before it stores it, and must not be killed between the two.
    await server.untilAcknowledged('tickets');
    const storedByPython = () => Object.keys(JSON.parse(readFileSync(files[1]!, 'utf8')).open);
    const storedByShell = () => readFileSync(`${files[2]}.open`, 'utf8').trim().split('\n');
    await expect.poll(storedByPython, polling).toHaveLength(2);
    await expect.poll(storedByShell, polling).toHaveLength(2);
    for (const each of first) each.kill();

    await restore();
    const second = start();
    // The TypeScript program and the shell script keep only the ids of the lost alerts.
    const [ofNode, ofPython] = [
      ['resolved undefined', 'resolved undefined'],
      ['resolved b', 'resolved c'],
    ];
    await expectTold(second, ofNode, ofPython, ofNode);
    await server.set({ a: 'fail' });
    await expectTold(second, [...ofNode, 'opened a'], [...ofPython, 'opened a'], [...ofNode, 'opened a']);
  });

  test('outlast the errors of a proxy', async () => {
    const server = await AlertingServer.start();
    const proxy = await server.proxy();
    const running = commands.map(
      (command) => new Subscriber([...command, stateFile(), proxy.url], server.token),
    );
    const expectTold = (...told: string[]) =>
      expect.poll(() => running.map((each) => each.told()), polling).toEqual([told, told, told]);
    await server.set({ a: 'fail' });
    await expectTold('opened a');
    for (const status of [404, 410]) {
      proxy.fail(status);
      await expect.poll(() => running.every(({ error }) => error.includes(` ${status}`)), polling).toBe(true);
    }
    await server.set({ a: 'pass' });
    proxy.fail(0);
    await expectTold('opened a', 'resolved a');
  });
});
