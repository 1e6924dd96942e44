import { expect, test } from 'vitest';
import { ListenError } from '../../../../agent/gossip/runtime/listen-error.ts';
import { deserializeError, serializeError } from '../../../../agent/gossip/runtime/thread-messages.ts';
import { ExpectedError } from '../../../../proto/errors.ts';

test('expected errors keep their code and message', () => {
  const busy = deserializeError(serializeError(new ExpectedError('BUSY', 'too much to do')));
  expect(busy).toBeInstanceOf(ExpectedError);
  expect(busy).toMatchObject({ code: 'BUSY', message: 'too much to do' });
  expect(deserializeError(serializeError(new ListenError('EADDRINUSE', '127.0.0.1:1', 'UDP')))).toMatchObject(
    {
      name: 'ListenError',
      code: 'EADDRINUSE',
      message: expect.stringContaining('127.0.0.1:1 (UDP)'),
    },
  );
});

test('unexpected errors are thrown', () => {
  expect(() => serializeError(new TypeError('oops'))).toThrow('oops');
});
