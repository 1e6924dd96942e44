import { expect, test, vi } from 'vitest';
import type { RouteContext } from '../../../../../agent/api/http/route.ts';
import { AppliedPageReader } from '../../../../../agent/api/http/ui/applied-page-reader.ts';
import { ExpectedError } from '../../../../../proto/errors.ts';
import { valueInMemory } from '../harness.ts';

const source = '{"title":"Shop"}';

test.each([
  ['NO_LEADER', { source, isStale: true }],
  ['PERMISSION_DENIED', { source: '', isStale: false }],
] as const)('visitors share one answer for a second, and %s then gives %j', async (code, expected) => {
  let nowMs = 0;
  const call = vi.fn().mockResolvedValueOnce({ source }).mockRejectedValue(new ExpectedError(code, 'failed'));
  const context = {
    rpc: { call },
    clock: { nowMs: () => nowMs },
    config: () => ({ nodeName: 'web-1' }),
    savedPage: valueInMemory(),
  };
  const reader = new AppliedPageReader();
  const read = () => reader.read(context as unknown as RouteContext);
  await Promise.all([read(), read()]);
  expect(await read()).toMatchObject({ source, isStale: false });
  nowMs = 1_000;
  expect(await read()).toMatchObject(expected);
  // After a restart, only the saved copy is left.
  expect(await new AppliedPageReader().read(context as unknown as RouteContext)).toMatchObject(expected);
});
