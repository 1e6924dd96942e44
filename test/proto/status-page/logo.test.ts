import { expect, test } from 'vitest';
import { readLogo } from '../../../proto/status-page/logo.ts';

const png = '\x89PNG\r\n\x1a\n';

test.each([
  ['a PNG of 32 KiB', png.padEnd(32_768), 'image/png'],
  ['a JPEG', '\xff\xd8\xff\xe0', 'image/jpeg'],
  ['a WebP', 'RIFF1234WEBPVP8 ', 'image/webp'],
  ['a larger PNG', png.padEnd(32_769), undefined],
  ['an SVG', '<svg xmlns="http://www.w3.org/2000/svg"/>', undefined],
  ['a WAV', 'RIFF1234WAVE', undefined],
])('the content of %s decides, and not the type in the URL', (_, bytes, type) => {
  expect(readLogo(`data:image/png;base64,${btoa(bytes)}`)?.type).toBe(type);
});

test.each(['https://example.com/logo.png', 'data:image/png;base64,A', 'data:image/png;base64,AA=A'])(
  '%s is no logo',
  (url) => {
    expect(readLogo(url)).toBeNull();
  },
);
