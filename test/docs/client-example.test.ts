/** Runs the client example of docs/how-to/subscribe-to-failures.md. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { startApi } from '../agent/api/http/harness.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));

test('the client example prints events and the gap of a restored snapshot', async () => {
  const text = readFileSync(new URL('../../docs/how-to/subscribe-to-failures.md', import.meta.url), 'utf8');
  const example = /```ts\n(import \{ connect \}[^`]*)```/.exec(text)![1]!;
  const on = await startApi();
  on.server.flap('ext', 'critical');
  on.server.skip(4);
  on.server.flap('ext', 'passing');
  // Redirects the address of the example to the agent of this test.
  const redirect = `const { fetch } = globalThis;
    globalThis.fetch = (url, options) => fetch(url.replace('http://127.0.0.1:8500', '${on.url('')}'), options);`;
  const args = [
    `--import=data:text/javascript,${encodeURIComponent(redirect)}`,
    '--input-type=module',
    '-e',
    example,
  ];
  const child = spawn(process.execPath, args, { cwd: root, stdio: ['ignore', 'pipe', 'pipe'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text) => {
      output += text;
    });
  }
  const ended = new Promise((resolve) => child.once('exit', () => resolve('ended')));
  // The two streams may arrive in any order.
  const printed = Promise.all(
    [/^5 check.changed ext flap critical passing$/m, /Some events are missing/].map((line) =>
      expect.poll(() => output, { timeout: 60_000 }).toMatch(line),
    ),
  );
  await Promise.race([printed, ended.then(() => expect(output).toBe(''))]);
  expect(output).toContain('2 check.added ext flap  critical');
  expect(output.match(/Some events are missing: a snapshot was restored/g)).toHaveLength(1);
});
