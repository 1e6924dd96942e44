import { expect, test } from 'vitest';
import { findOpenFileError, openFileErrors } from '../../checks/open-file-limits.ts';
import type { Sandbox } from '../../checks/script/sandbox.ts';
import { scriptCheck } from '../../checks/types/script.ts';

test('a program that could not start without free file descriptors names this agent as the cause', async () => {
  const result = { exitCode: null, signal: null, startError: 'EMFILE', timedOut: false, durationMs: 0 };
  const ran = { ok: true, argv: ['/x'], result: { ...result, output: new Uint8Array(), outputBytes: 0 } };
  const kind = scriptCheck({ run: async () => ran } as unknown as Sandbox);
  const outcome = await kind.run(
    { args: ['/x'] } as never,
    { timeoutMs: 1_000, outputBytesMax: 4_096 } as never,
  );
  expect(outcome).toMatchObject({ status: 'critical', output: `fork/exec /x: ${openFileErrors.EMFILE}` });
});

test('too many open files are found among the causes of an error', () => {
  const cause = Object.assign(new Error('open'), { code: 'ENFILE' });
  expect(findOpenFileError(new Error('outer', { cause }))).toBe(openFileErrors.ENFILE);
  expect(findOpenFileError(new Error('other'))).toBeUndefined();
});
