import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { startApi } from './harness.ts';

test('the banner of Consul', async () => {
  const api = await startApi();
  expect((await api.request('/')).text).toBe('Consul Agent');
});

// `npm run build` makes the files.
test('every address below /ui is the web page, which may load only files of its agent', async () => {
  const api = await startApi();
  const page = await api.request('/ui');
  expect([page.status, page.type]).toEqual([200, 'text/html; charset=utf-8']);
  expect((await api.request('/ui/nodes/web-1')).text).toBe(page.text);
  expect(page.header('content-security-policy')).toContain(
    "default-src 'none'; script-src 'self'; style-src 'self';",
  );
  expect(page.text).not.toMatch(/<script>|<style|style=| on[a-z]+=|https?:/);
  const files = [...page.text.matchAll(/"\.(\/ui\/assets\/[^"]+)"/g)].map((match) => match[1]!);
  expect(new Set(files.map((file) => file.replace(/.*\./, '')))).toEqual(new Set(['css', 'js']));
  let compressedBytes = 0;
  for (const file of files) {
    const { status, header, text } = await api.request(file);
    expect((await api.request(`/ui/nodes${file}`)).text).toBe(text);
    compressedBytes += gzipSync(text).length;
    expect([status, header('cache-control')]).toEqual([200, 'public, max-age=31536000, immutable']);
  }
  expect(compressedBytes).toBeLessThan(200_000);
});

test.each(['missing.js', '../index.html', '..%2F..%2Fagent.js', 'index.html', ''])(
  'no other file is served: %s',
  async (name) => {
    const api = await startApi();
    const { status, text } = await api.request(`/ui/assets/${name}`);
    if (status === 200) expect(text).toContain('<div id="page">');
    else expect([status, text]).toEqual([404, 'no such file']);
  },
);
