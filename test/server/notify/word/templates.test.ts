import { expect, test } from 'vitest';
import { findTemplateError } from '../../../../proto/schema/notify/placeholders.ts';
import type { Alert } from '../../../../server/notify/notification.ts';
import { type Content, renderText, renderTitle } from '../../../../server/notify/word/templates.ts';

const startMs = Date.parse('2026-12-21T03:12:00Z');
const atWallMs = Date.parse('2026-12-21T03:24:10Z');

function alertOn(node: string, changes: Partial<Alert> = {}): Alert {
  return {
    node,
    service: '',
    check: 'disk',
    name: 'Disk',
    status: 'critical',
    output: '/var: 97 % used\ninodes: 12 %',
    sinceWallMs: startMs,
    resolvedWallMs: null,
    labels: { datacenter: 'dc1', team: 'shop' },
    offset: 17,
    ...changes,
  };
}

function contentOf(alerts: readonly Alert[], changes: Partial<Content> = {}): Content {
  return {
    receiver: 'ops',
    incident: 'ab12-17',
    number: 1,
    kind: 'firing',
    severity: 'critical',
    alerts,
    total: alerts.length,
    url: 'https://rollcall.example.com/ui/nodes/web-1',
    ackUrl: '',
    ...changes,
  };
}

const title = (content: Content, template?: string) =>
  renderTitle(content, template === undefined ? {} : { title: template }, atWallMs);
const text = (content: Content, template?: string) =>
  renderText(content, template === undefined ? {} : { text: template }, atWallMs);
const over = { resolvedWallMs: startMs + 720_000 };

test('a notification about one check says what, where, since when, and the output', () => {
  const content = contentOf([alertOn('web-1')]);
  expect(title(content)).toBe('Disk on web-1 is critical: /var: 97 % used');
  expect(text(content)).toBe('Since 03:12 UTC (12 min)\ninodes: 12 %');
});

test.each([
  ['web-1 has failed', contentOf([alertOn('web-1', { check: '', name: '', status: 'failed' })])],
  [
    'shop on web-1 has a warning: /var: 97 % used',
    contentOf([alertOn('web-1', { name: 'HTTP', service: 'shop', status: 'warning' })]),
  ],
  ['Disk on web-1 is still critical: /var: 97 % used', contentOf([alertOn('web-1')], { kind: 'repeat' })],
  [
    'Disk on web-1 still has no new results',
    contentOf([alertOn('web-1', { status: 'stale' })], { kind: 'repeat' }),
  ],
  [
    'Disk on web-1 has recovered after 12 min',
    contentOf([alertOn('web-1', { ...over, status: 'passing' })], { kind: 'resolved' }),
  ],
  [
    'Disk on web-1 was removed after 12 min',
    contentOf([alertOn('web-1', { ...over, status: '' })], { kind: 'resolved' }),
  ],
  [
    'Disk on web-1 is critical: /var: 97 % used (flapping)',
    contentOf([alertOn('web-1')], { kind: 'flapping' }),
  ],
  [
    'Disk on web-1 is critical: /var: 97 % used (acknowledged)',
    contentOf([alertOn('web-1')], { kind: 'acknowledged' }),
  ],
  ['Server s1 reaches a working quorum again', contentOf([], { kind: 'quorum_back', note: 's1' })],
])('title: %s', (expected, content) => {
  expect(title(content)).toBe(expected);
});

test('a notification about a group has the total and its first members', () => {
  const alerts = Array.from({ length: 20 }, (_, index) => alertOn(`web-${index + 1}`));
  const content = contentOf(alerts, { total: 200 });
  expect(title(content)).toBe('web-1, web-2, web-3 and 197 more: Disk is critical');
  const lines = text(content).split('\n');
  expect(lines.at(-1)).toBe('Since 03:12 UTC (12 min)');
  expect(lines[0]).toBe('- Disk on web-1 is critical: /var: 97 % used');
  expect(lines.at(-2)).toBe('… and 190 more');
  expect(lines).toHaveLength(12);
});

test('a group of failed nodes, and one of several checks of a node', () => {
  const node = { check: '', name: '', status: 'failed' };
  expect(title(contentOf([alertOn('a', node), alertOn('b', node)], { kind: 'outage' }))).toBe(
    'a and b have failed (outage)',
  );
  const others = [alertOn('a'), alertOn('a', { check: 'load', name: 'Load', status: 'warning' })];
  expect(title(contentOf(others))).toBe('a: 2 checks are failing');
});

test('colors and control characters of an output are removed', () => {
  const output = '\x1b[1;31mCRIT\x1b[0m disk\r\n\x07full\tnow\0';
  const content = contentOf([alertOn('web-1', { output })]);
  expect(`${title(content)}\n${text(content)}`).toMatch(/: CRIT disk\nSince .*\nfull\tnow$/);
});

test('a short problem has no needless times', () => {
  const recent = { sinceWallMs: atWallMs - 13_000 };
  expect(text(contentOf([alertOn('web-1', { ...recent, output: '' })]))).toBe('Since 03:23 UTC');
  const ended = alertOn('web-1', { ...recent, resolvedWallMs: atWallMs, output: '' });
  expect(text(contentOf([ended], { kind: 'resolved' }))).toBe('Began at 03:23 UTC');
});

test('a problem that began on another day has its date', () => {
  const content = contentOf([alertOn('web-1', { sinceWallMs: startMs - 90_000_000 })]);
  expect(text(content)).toContain('Since 2026-12-20 02:12 UTC (25 h 12 min)');
});

test('templates replace the texts; a line whose placeholders are all empty is left out', () => {
  const content = contentOf([alertOn('web-1')]);
  expect(title(content, `[\${severity}] \${node}: \${name} \${labels.team}`)).toBe(
    '[critical] web-1: Disk shop',
  );
  expect(text(content, `Team: \${labels.owner}\nservice \${service}\n\nnode \${node}, $\${node}`)).toBe(
    `node web-1, \${node}`,
  );
});

test('placeholders for values that differ within a group are empty', () => {
  const content = contentOf([alertOn('a'), alertOn('b')]);
  expect(title(content, `\${node}/\${name}/\${total}`)).toBe('/Disk/2');
});

test.each([
  [`\${summary} \${labels.team} $\${x}`, null],
  [`\${sumary}`, `\${sumary} is unknown (line 1, column 1 of the text) (did you mean "summary"?)`],
  [`a\n  \${nodee} b`, `\${nodee} is unknown (line 2, column 3 of the text) (did you mean "node"?)`],
  [`\${labels.}`, expect.stringContaining(`\${labels.} is unknown`)],
  [`\${node is down`, `\${node is down has no closing } (line 1, column 1 of the text)`],
])('the template %j is checked', (template, expected) => {
  expect(findTemplateError(template)).toEqual(expected);
});
