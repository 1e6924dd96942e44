/** Node.js opens its debugger on SIGUSR1, unless the program prevents that. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { program } from '../launcher/command.ts';

/** Runs `before` and `after` around `rollcall --version`, and returns the output and the debugger's address. */
async function runAround(before: string, after: string) {
  const script = `
    const { url } = require('node:inspector');
    const pause = () => new Promise((resolve) => setTimeout(resolve, 10));
    process.argv = [process.execPath, ${JSON.stringify(program)}, '--version'];
    process.debugPort = 0;
    (async () => {
      ${before};
      await import(process.argv[1]);
      ${after};
      console.log('debugger:', url());
    })();`;
  return (await promisify(execFile)(process.execPath, ['-e', script])).stdout;
}

const signal = `process.kill(process.pid, 'SIGUSR1')`;

test('SIGUSR1 opens no debugger, and does not end the process', async () => {
  const waited = `${signal}; for (let round = 0; round < 20 && !url(); round++) await pause()`;
  expect(await runAround('', waited)).toContain('debugger: undefined');
});

test('a debugger that SIGUSR1 has opened during the start of Node.js is closed', async () => {
  const opened = `${signal}; while (!url()) await pause()`;
  expect(await runAround(opened, '')).toContain('debugger: undefined');
});
