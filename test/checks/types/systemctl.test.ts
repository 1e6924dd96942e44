import { expect, test } from 'vitest';
import type { Sandbox } from '../../../checks/script/sandbox.ts';
import { describe, show } from '../../../checks/types/systemctl.ts';
import { context } from '../real-host.ts';

/** A command as systemd 252 prints it. */
const command = (key: string, ignoresErrors: string, end: string) =>
  `${key}={ path=/bin/sh ; argv[]=/bin/sh -c a\n\nb ; ignore_errors=${ignoresErrors} ; start_time=[Sun 2027-01-03 04:08:18 UTC] ; stop_time=[Sun 2027-01-03 04:08:18 UTC] ; pid=65 ; ${end} }\n`;
const failedCheck =
  command('ExecStartPre', 'yes', 'code=exited ; status=1') +
  command('ExecStartPre', 'no', 'code=exited ; status=3');

test.each([
  ['exit-code', 1, 4, '', 'exit-code (exit code 4)'],
  ['signal', 2, 11, '', 'signal (signal SIGSEGV)'],
  ['exit-code', 0, 0, failedCheck, 'exit-code (exit code 3)'],
  // `systemctl restart` has ended the main process with SIGTERM, and then the check of the configuration has
  // failed.
  ['exit-code', 2, 15, failedCheck, 'exit-code (exit code 3)'],
  // `systemctl daemon-reload` forgets the results of the commands.
  ['exit-code', 0, 0, command('ExecStartPre', 'no', 'code=(null) ; status=0/0'), 'exit-code'],
  ['timeout', 2, 15, '', 'timeout'],
])(
  'the text of a unit with the result %s, code %i and status %i',
  async (result, code, status, commands, expected) => {
    const properties = `Id=web.service\nLoadState=loaded\nActiveState=failed\nSubState=failed\nResult=${result}\nExecMainCode=${code}\nExecMainStatus=${status}`;
    const run = async ({ args }: { args: string[] }) => {
      const output = Buffer.from(args.join().includes('ExecStartPre') ? commands : properties);
      return { ok: true, result: { output, outputBytes: output.length, exitCode: 0, timedOut: false } };
    };
    const [unit] = await show(['web'], { run } as unknown as Sandbox, context());
    expect(describe(unit as Parameters<typeof describe>[0])).toBe(`failed (failed), result: ${expected}`);
  },
);
