import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../proto/errors.ts';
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

test('an unknown error keeps its own message', () => {
  expect(diskErrorAdvice(new Error('odd'))).toBe('odd');
  expect(diskErrorAdvice('odd')).toBe('odd');
});

test('an ExpectedError is not changed', () => {
  const known = new ExpectedError('DISK_FOREIGN');
  expect(writeError('/data', known)).toBe(known);
});
