/** The script of the guide to alerts for lines in logs, with real files and a stand-in for journalctl. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const script = join(import.meta.dirname, '../../examples/logs/check-log');

function inFolder() {
  const cwd = mkdtempSync(join(tmpdir(), 'rollcall-check-log-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const env = { PATH: `${cwd}:${process.env.PATH}`, CHECK_LOG_DIR: cwd };
  const options = { cwd, env, encoding: 'utf8' } as const;
  return {
    shell: (line: string) => expect(spawnSync('sh', ['-ec', line], options).status).toBe(0),
    program: (name: string, text: string) =>
      writeFileSync(join(cwd, name), `#!/bin/sh\n${text}`, { mode: 0o755 }),
    /** Returns the exit code and the first line. With `0s`, only the run that finds a line is critical. */
    check: (time = '0s', source = join(cwd, 'log'), pattern = 'FATAL') => {
      const { status, stdout } = spawnSync(script, [source, pattern, time], options);
      return `${status} ${stdout.split('\n')[0]!.replace(`${cwd}/`, '')}`;
    },
  };
}

const ok = '0 OK: no such line in log in the last 0s';
const found = '2 CRITICAL: FATAL new';
const missing = expect.stringMatching(/^2 CRITICAL: log is missing/);
const write = 'echo FATAL new >>log';
const rotate = 'mv log log.1; : >log';

test.for<[string, ...Array<[command: string, result: unknown]>]>([
  ['a new line', ['echo fine >>log', ok], [`${write}; echo fine >>log`, found]],
  ['a line in two parts', ['printf FAT >>log', ok], ['echo AL new >>log', found]],
  ['a line without an end', ['printf "FATAL new" >>log', found]],
  ['binary data', ['printf "\\0\\377\\nFATAL new\\n" >>log', found]],
  ['a rotation without a new line', [`echo fine >>log; ${rotate}`, ok], ['echo fine >>log', ok]],
  ['a line before a rotation', [`${write}; ${rotate}; echo fine >>log`, found]],
  ['a line after a rotation', [`${rotate}; ${write}; seq 1000 >>log`, found]],
  ['a late line in the old file', [rotate, ok], ['echo fine >>log.1', ok], ['echo FATAL new >>log.1', found]],
  ['a compressed file with a date', [`${write}; mv log log-20270109; gzip log-*; : >log`, found]],
  ['a compressed file with old lines', [`echo fine >>log; ${rotate}; gzip log.1`, ok]],
  ['two rotations', [`${rotate}; ${write}; mv log.1 log.2; ${rotate}`, found]],
  ['a rotation of a file that was empty', [rotate, ok], [`${write}; mv log.1 log.2; ${rotate}`, found]],
  ['copytruncate', ['cp log log.1; : >log', ok], [`${write}; cp log log.1; : >log`, found]],
  ['a truncated file that has grown again', ['echo FATAL new >log; seq 1000 >>log', found]],
  ['a new file with the same text', ['echo FATAL new >log', found], [`rm log; ${write}`, found]],
  ['a missing file', ['rm log', missing], [write, found]],
])('%s', ([, ...steps]) => {
  const { shell, check } = inFolder();
  shell('echo FATAL old >log');
  expect(check()).toBe(ok);
  for (const [command, result] of steps) {
    shell(command);
    expect(check(), command).toEqual(result);
  }
  expect(check(), 'each line is found once').toBe(ok);
});

test('the alert stays open for the stated time, also after a rotation', () => {
  const { shell, check } = inFolder();
  expect(check('1h')).toEqual(missing);
  shell(write);
  expect(check('1h')).toBe(found);
  shell(rotate);
  expect(check('1h')).toBe(found);
  expect(check('0s')).toBe(ok);
});

test('wrong arguments, and a position that cannot be saved, are critical', () => {
  const { shell, check } = inFolder();
  shell(': >log');
  expect(check('30')).toMatch(/^2 CRITICAL: usage/);
  expect(check('30m', undefined, '(')).toMatch(/^2 CRITICAL: the pattern is not valid/);
  shell(': >check-log-$(id -u)');
  expect(check()).toMatch(/^2 CRITICAL: cannot save/);
});

test.for([
  ['a matching line', 'echo FATAL new', found],
  ['other lines', 'echo fine', '0 OK: no such line in shop.service in the last 1h'],
  ['no journal files', 'echo "-- No entries --"', '2 CRITICAL: cannot read the journal'],
  ['no permission', 'exit 1', '2 CRITICAL: cannot read the journal'],
  [
    'a failed search',
    'echo fine; case $* in *--since*) exit 1; esac',
    '2 CRITICAL: cannot read shop.service',
  ],
  [
    'an unknown unit',
    'case $* in *--unit*) ;; *) echo fine; esac',
    '2 CRITICAL: there is no unit shop.service',
  ],
] as const)('the journal with %s', ([, journalctl, result]) => {
  const { program, check } = inFolder();
  program('journalctl', journalctl);
  program('systemctl', 'exit 1');
  expect(check('1h', 'shop.service')).toContain(result);
});

test.runIf(process.getuid?.() === 0)("root leaves nothing in the agent's data directory", () => {
  const { shell } = inFolder();
  shell(`sed "s|/var/lib/|$PWD/|" '${script}' >copy; : >log`);
  const run = 'CHECK_LOG_DIR= bash copy "$PWD/log" FATAL 0s';
  shell(`${run}; test ! -e rollcall`);
  shell(`mkdir rollcall; chown 4711 rollcall; ${run}; test -z "$(ls -A rollcall)"`);
  // The agent itself runs as root.
  shell(`chown 0 rollcall; ${run}; test -d rollcall/check-log-0`);
});
