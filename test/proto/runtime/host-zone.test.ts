import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { findHostZone } from '../../../proto/runtime/host-zone.ts';

const nowWallMs = Date.parse('2027-01-08T12:00:00Z');
const folder = '/usr/share/zoneinfo';
const fileOf = (zone: string) => readFileSync(`${folder}/${zone}`);

interface Host {
  readonly tz?: string;
  /** The zone to which `/etc/localtime` links. */
  readonly link?: string;
  /** The zone whose file is found at `/etc/localtime`, or other bytes. Default: that of `link`. */
  readonly content?: string | Buffer;
  /** The text of `/etc/timezone`. */
  readonly noted?: string;
}

const berlin = 'Europe/Berlin';
const utc = 'Etc/UTC';

test.each<[string, Host, string, 'named' | 'doubted']>([
  ['a link', { link: berlin }, berlin, 'named'],
  ['a link to UTC', { link: utc }, 'UTC', 'named'],
  ['a link to a zone without a yearly rule', { link: 'Asia/Tehran' }, 'Asia/Tehran', 'named'],
  ['a link to a zone with a negative summer time', { link: 'Europe/Dublin' }, 'Europe/Dublin', 'named'],
  ['no file at all', {}, 'UTC', 'named'],
  ['a copy of UTC', { content: utc }, 'UTC', 'named'],
  ['a mount over the link to UTC', { link: utc, content: berlin, noted: utc }, berlin, 'doubted'],
  ['a mount that equals UTC in winter', { link: utc, content: 'Europe/London' }, 'Europe/London', 'doubted'],
  ['a mount of both files', { link: utc, content: berlin, noted: `${berlin}\n` }, berlin, 'named'],
  ['a mount over a link to another zone', { link: berlin, content: 'Asia/Tokyo' }, 'Asia/Tokyo', 'doubted'],
  ['a copy that differs from Berlin only in the past', { content: 'Europe/Rome' }, 'Europe/Rome', 'doubted'],
  ['a copy from the south', { content: 'Australia/Sydney' }, 'Australia/Sydney', 'doubted'],
  ['a file that is cut off', { content: fileOf(berlin).subarray(0, 100) }, 'UTC', 'doubted'],
  ['a name in TZ', { tz: 'Asia/Tokyo', link: berlin }, 'Asia/Tokyo', 'named'],
  ['a name after a colon', { tz: `:${berlin}` }, berlin, 'named'],
  ['an empty TZ', { tz: '', link: berlin }, 'UTC', 'named'],
  ['the link in TZ', { tz: ':/etc/localtime', link: berlin }, berlin, 'named'],
  ['the path of a zone in TZ', { tz: `${folder}/${berlin}` }, berlin, 'named'],
  ['a rule', { tz: 'CET-1CEST,M3.5.0,M10.5.0/3', link: utc }, berlin, 'doubted'],
  ['a rule of the south', { tz: 'NZST-12NZDT,M9.5.0,M4.1.0/3' }, 'Pacific/Auckland', 'doubted'],
  ['a rule without summer time', { tz: 'IST-5:30' }, 'Asia/Kolkata', 'doubted'],
  ['a rule that counts to the west', { tz: 'GMT+3' }, 'America/Sao_Paulo', 'doubted'],
  ['a rule for UTC', { tz: 'UTC0', link: berlin }, 'UTC', 'named'],
  ['a rule that no zone has', { tz: '<+0117>-1:17' }, '+01:17', 'doubted'],
  ['an abbreviation, which the C library takes as UTC', { tz: 'BST' }, 'UTC', 'doubted'],
  ['a misspelt name', { tz: 'Europe/Berln', link: berlin }, 'UTC', 'doubted'],
])('the zone of a host with %s', (_, { tz, link, content = link, noted }, name, certainty) => {
  const missing = (): never => {
    throw new Error('ENOENT');
  };
  const files = {
    linkOf: (path: string) => (path === '/etc/localtime' && link ? `..${folder}/${link}` : missing()),
    read(path: string) {
      if (path === '/etc/timezone') return Buffer.from(noted ?? missing());
      if (path !== '/etc/localtime') return readFileSync(path);
      return typeof content === 'string' ? fileOf(content) : (content ?? missing());
    },
  };
  const doubt = certainty === 'doubted' ? expect.stringContaining(`rollcall uses ${name}`) : undefined;
  expect(findHostZone(tz, files, nowWallMs)).toEqual({ name, doubt });
});
