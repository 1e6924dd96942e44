import { expect, test } from 'vitest';
import { ExpectedError, messageOf } from '../../../../proto/errors.ts';
import {
  damaged,
  diskErrorAdvice,
  readError,
  writeError,
} from '../../../../proto/runtime/store/disk-errors.ts';

const full = Object.assign(new Error('write failed'), { code: 'ENOSPC' });

test('a disk error has the path, the reason and advice', () => {
  const error = writeError('/data/raft', full);
  expect(error).toMatchObject({ code: 'CANNOT_WRITE', cause: full });
  expect(error.message).toBe('cannot write /data/raft: the disk is full: free some space and start again');
  expect(readError('/data/raft', full)).toMatchObject({ code: 'DISK_DAMAGED' });
  expect(damaged({ file: '/f', byte: 9, reason: 'unreadable', from: 3, to: 5 }, 'events').message).toBe(
    '/f: unreadable; events 3 to 5 are lost on this disk',
  );
});

test.each([
  [{ code: 'ENOSPC', syscall: 'write' }, 'the disk is full'],
  [{ code: 'Unknown system error -122', errno: -122 }, 'the disk quota is used up'],
  [{ code: 'ENOSPC', syscall: 'watch' }, 'own text'],
  [{ code: 'EACCES', errno: -13 }, 'own text'],
])('the error %o of Node.js is worded as "%s"', (fields, text) => {
  const error = Object.assign(new Error('own text'), fields);
  expect(messageOf(error)).toBe(text);
  if (text !== 'own text') expect(diskErrorAdvice(error)).toContain(`${text}: `);
});

test('an unknown error keeps its own message', () => {
  expect(diskErrorAdvice(new Error('odd'))).toBe('odd');
  expect(diskErrorAdvice('odd')).toBe('odd');
});

test('an ExpectedError is not changed', () => {
  const known = new ExpectedError('DISK_FOREIGN');
  expect(writeError('/data', known)).toBe(known);
});
