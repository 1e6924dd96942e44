/** Types into real shells in a terminal of 80 × 24, and reads the screen. */
import { mkdir, writeFile } from 'node:fs/promises';
import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { program } from '../../launcher/command.ts';
import { describeWithPeers } from '../../peers.ts';
import { type TestAgent, TestFleet } from '../agents.ts';

let fleet: TestFleet;
let agent: TestAgent;
/** Each test has its own tmux server. */
let terminals = 0;

async function tmux(...args: string[]): Promise<string> {
  const { folder } = fleet;
  const env = {
    PATH: `${folder}:${process.env.PATH}`,
    HOME: folder,
    SHELL: '/bin/sh',
    LANG: 'C.UTF-8',
    ROLLCALL_HTTP_ADDR: agent.url,
    NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
  };
  return (
    await execa('tmux', ['-u', '-S', `${folder}/tmux-${terminals}`, ...args], {
      env,
      extendEnv: false,
      cwd: folder,
    })
  ).stdout;
}

const type = (...keys: string[]) => tmux('send-keys', ...keys);
const screen = (...flags: string[]) =>
  expect.poll(() => tmux('capture-pane', '-p', ...flags), { timeout: 90_000, interval: 100 });

async function openShell(shell = 'bash --norc', setup = 'true'): Promise<void> {
  terminals++;
  await tmux('new-session', '-d', '-x', '80', '-y', '24', `HISTFILE=/dev/null ${shell}`);
  await screen().toMatch(/\S/);
  await type(`${setup}; clear; echo ready`, 'Enter');
  await screen().toMatch(/^ready\n\S/);
}

describeWithPeers('in a terminal', ['tmux', 'zsh', 'fish'], () => {
  beforeAll(async () => {
    fleet = await TestFleet.create();
    await writeFile(`${fleet.folder}/rollcall`, `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`, {
      mode: 0o755,
    });
    await writeFile(`${fleet.folder}/example.yaml`, '');
    // Without this folder, fish parses all man pages in the background.
    for (const base of ['.local/share', '.cache'])
      await mkdir(`${fleet.folder}/${base}/fish/generated_completions`, { recursive: true });
    agent = (await fleet.startServers(1))[0]!;
    await agent.fetch('PUT', '/v1/agent/service/register', {
      Name: 'shop',
      Check: { TTL: '1h', Status: 'passing' },
    });
    await fleet.until(
      'the check is in the catalog',
      async () => (await agent.get<unknown[]>('/v1/health/checks/shop'))?.[0],
    );
  });
  afterEach(async () => {
    agent.process.signal('SIGCONT');
    await tmux('kill-server').catch(() => {});
  });
  afterAll(() => fleet.stop());

  test('the agent logs the address of its web page', () => {
    expect(agent.process.lines.join('\n')).toContain(`web page: ${agent.url}/ui`);
  });

  test.each([
    ['bash --norc', 'source <(rollcall completion bash)'],
    ['zsh -f', 'autoload compinit; compinit -u -D; source <(rollcall completion zsh)'],
    ['fish --private', 'set fish_autosuggestion_enabled 0; rollcall completion fish | source'],
  ])('Tab completes commands, values, files and check ids in %s', async (shell, setup) => {
    await openShell(shell, setup);
    for (const [typed, rest] of [
      ['operator raft li', 'st-peers'],
      ['checks --status=cr', 'itical'],
      ['agent --config=exa', 'mple.yaml'],
    ]) {
      await type('C-u', `rollcall ${typed}`, 'Tab');
      await screen('-J').toContain(`rollcall ${typed}${rest}`);
    }
    // Completion gives up on a slow agent, so this one is repeated.
    await fleet.until('the check id is completed', async () => {
      const mark = `end${Date.now()}`;
      await type('C-u', 'rollcall history service:s', 'Tab', mark);
      await screen('-J').toContain(mark);
      return (await tmux('capture-pane', '-pJ')).includes('history service:shop end');
    });
  });

  test('tables have colors unless NO_COLOR is set', async () => {
    await openShell();
    await type('rollcall members; NO_COLOR=1 rollcall members', 'Enter');
    await screen('-e').toContain('\u001b[32malive');
    await screen('-e').toContain('  alive  ');
  });

  test('top follows changes and the size of the terminal, and restores the terminal', async () => {
    await openShell();
    await type('rollcall top --interval 200ms; echo "exit $?"', 'Enter');
    await screen().toContain('2 passing');
    await agent.fetch('PUT', '/v1/agent/check/update/service:shop', {
      Status: 'critical',
      Output: '9%s ^r full\nsecond line',
    });
    await screen().toMatch(/critical.*9%s \^r full/);
    await type('4');
    await screen().toContain('check.changed');
    await screen().not.toContain('problem.opened');
    await type('2');
    await screen().toMatch(/> critical .*9%s \^r full/);
    await type('Enter');
    await screen().toContain('second line');
    await tmux('resize-window', '-x', '60', '-y', '12');
    await screen().toMatch(/^Agent.{47}\d\d:\d\d:\d\d(\n.*){10}\nq quit/);
    await type('Escape');
    await screen().toContain('Enter details');
    await type('End');
    await screen().toContain('> passing');
    await type('/', '満', 'Space', 'X', 'q', 'BSpace');
    await screen().toContain('Filter: 満 X_');
    await type('Enter', 'q');
    await screen().toContain('exit 0');
    expect(await tmux('display', '-p', '#{alternate_on} #{cursor_flag}')).toBe('0 1');
  });

  test('with a frozen agent, top and --watch say STALE and can be ended, and other commands show progress', async () => {
    await openShell();
    for (const command of ['top --interval', 'members --watch']) {
      await tmux('new-window', `trap : INT; rollcall ${command} 200ms; echo "exit $?"; cat`);
      await screen().toContain('alive');
    }
    agent.process.signal('SIGSTOP');
    await type('-t', ':0', 'rollcall members', 'Enter');
    await screen('-t', ':0').toMatch(/Waiting for http.* \(\d+s\)/);
    for (const window of [':1', ':2']) {
      await screen('-t', window).toMatch(/STALE: data of .* ago/);
      await type('-t', window, 'C-c');
      await screen('-t', window).toContain('exit 0');
    }
    agent.process.signal('SIGCONT');
    await screen('-t', ':0').not.toContain('Waiting');
  });
});
