/** `test/interop/apprise.test.ts` uses the real program. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { admitDestination } from '../../../../../agent/run/daemon/admit-receiver.ts';
import { receiverConfig } from '../../../../../proto/schema/notify/receivers.ts';
import { firing, send } from './notifications.ts';

// `new URL` refuses this URL.
const phone = { name: 'phone', type: 'apprise', url: 'tgram://1:T0KEN/2' } as const;
const admit = (...allow: string[]) => admitDestination(phone, { enabled: true, allow }, new Set());
let folder: string;
const install = (script: string) =>
  writeFileSync(`${folder}/apprise`, `#!/bin/sh\n${script}`, { mode: 0o755 });

beforeEach(() => {
  folder = mkdtempSync(`${tmpdir()}/apprise-`);
  vi.stubEnv('PATH', folder);
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

test('the URL is only in the environment of the program, and its output is not shown', async () => {
  vi.stubEnv('OTHER_SECRET', 'secret');
  install(`echo "$*|$APPRISE_URLS|$OTHER_SECRET" >${folder}/call; echo @@@; exit 1`);
  const result = await send(phone, { ...firing, title: '-a\0b' });
  expect(readFileSync(`${folder}/call`, 'utf8')).toBe(
    `--notification-type=failure --title=-a b|${phone.url}|\n`,
  );
  expect(result).toEqual({
    kind: 'retry',
    reason: expect.stringMatching(/^apprise exited with code 1[^@]*$/),
  });
});

test('a server names the commands for the right and the program that it lacks', async () => {
  const saying = (text: RegExp) => ({ reason: expect.stringMatching(text) });
  expect(await admit()).toEqual(saying(/enroll --allow apprise.*apt-get install apprise/));
  expect(await admit('apprise')).toEqual(saying(/^the program.*apt-get install apprise/));
  vi.stubEnv('ROLLCALL_IMAGE', '1');
  expect(await send(phone)).toMatchObject(saying(/build an image/));
  install('');
  expect(await admit('programs')).toEqual(saying(/enroll --allow apprise` sets it\)$/));
  expect(await admit('apprise')).toEqual({ resolved: phone, secrets: [phone.url] });
});

test.each([
  ['workflows://host/a/b?template=/etc/card.json', true],
  ['workflows://host/a/b?wrap=no;Template=card.json', true],
  ['workflows://host/a/b?template=card?.json', true],
  ['json://host/?%2BX-Profile=a', false],
  ['fcm://project/device?keyfile=key', true],
  ['mailto://u:p@example.com?pgpkey=/etc/key.asc', true],
  // biome-ignore lint/suspicious/noTemplateCurlyInString: this is a reference of rollcall
  ['workflows://host/a/b?tem${env:LETTER}late=/etc/card.json', true],
  ['sendgrid://key:a@example.com?template=d-e624763c', false],
  ['ntfy://topic?filename=a.txt&tags=a%2Cb', false],
])('%s needs the right `file`: %s', async (url, needsFile) => {
  vi.stubEnv('LETTER', 'p');
  install('');
  const admitWith = (...more: string[]) =>
    admitDestination({ ...phone, url }, { enabled: true, allow: ['apprise', 'env', ...more] }, new Set());
  expect('reason' in (await admitWith())).toBe(needsFile);
  expect(await admitWith('file')).toHaveProperty('resolved');
});

test('a long message is cut, and keeps its links', async () => {
  install(`/bin/cat >${folder}/body`);
  await send(phone, { ...firing, text: 'ü'.repeat(5_000), url: 'https://rollcall.example/ui' });
  const body = readFileSync(`${folder}/body`);
  expect(body.length).toBeLessThanOrEqual(4_000);
  expect(body.toString()).toMatch(/^ü{500}.*\nOpen: https:\/\/rollcall.example\/ui/s);
});

test.each([
  ['mailto://u:p@example.com?to=a@b,c@d&from=On call', true],
  ['pover://user@token?url=https://example.com', true],
  ['gotify://a/b,gotify://c/d', false],
  ['gotify://a/b gotify://c/d', false],
  ['gotify://a/b\n', false],
  ['example.com/token', false],
])('%j is one URL: %s', (url, isValid) => {
  expect(receiverConfig.safeParse({ ...phone, url }).success).toBe(isValid);
});
