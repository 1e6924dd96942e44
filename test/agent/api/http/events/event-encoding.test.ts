import { expect, test } from 'vitest';
import { bytesOf, textOf } from '../../../../../agent/api/http/events/event-encoding.ts';
import { pageOf, StoredEvent } from '../../../../../proto/rpc/event-page.ts';
import { eventAt } from '../../../fake-servers.ts';

test('every server-sent event has an id, except errors', () => {
  const events = [eventAt(7), eventAt(9)];
  expect(String(bytesOf(pageOf(events.map(StoredEvent.from)), 'server-sent'))).toBe(
    `id: 7\ndata: ${JSON.stringify(events[0])}\n\nid: 9\ndata: ${JSON.stringify(events[1])}\n\n`,
  );
  expect(textOf({ Position: 9 }, 'server-sent')).toBe('event: position\nid: 9\ndata: {"Position":9}\n\n');
  expect(textOf({ Gap: { From: 1, To: 4, Reason: 'old' } }, 'server-sent')).toBe(
    'event: gap\nid: 4\ndata: {"Gap":{"From":1,"To":4,"Reason":"old"}}\n\n',
  );
  expect(textOf({ Error: { Code: 'X', Message: 'y' } }, 'server-sent')).toBe(
    'event: error\ndata: {"Error":{"Code":"X","Message":"y"}}\n\n',
  );
});

test('a line break in an output does not split a record', () => {
  const page = pageOf([StoredEvent.from({ ...eventAt(1), Output: 'one\ntwo\r\nthree\u2028' })]);
  expect(String(bytesOf(page, 'lines')).split('\n')).toHaveLength(2);
  expect(String(bytesOf(page, 'server-sent')).split('\n')).toHaveLength(4);
});

test('a page is encoded once for all subscribers', () => {
  const page = pageOf([StoredEvent.from(eventAt(3))]);
  expect(bytesOf(page, 'server-sent')).toBe(bytesOf(page, 'server-sent'));
  expect(bytesOf(page, 'lines')).toBe(page.Lines);
});
