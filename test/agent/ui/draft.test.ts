import { expect, test } from 'vitest';
import {
  compoundMistakes,
  type Edits,
  fieldAt,
  formOf,
  keysWithoutField,
  textOf,
  withEdits,
  withKnownGroup,
} from '../../../agent/ui/edit/draft.ts';
import { forms } from '../../../agent/ui/edit/forms.ts';
import { type DefinitionKind, parseAppliedDefinition } from '../../../proto/schema/definitions/applied.ts';

const check = (keys: object) => ({ checks: [keys] });

test.each<[string, Edits, object]>([
  ['website', { URL: ' example.com ' }, { name: 'example.com', ...check({ http: 'https://example.com' }) }],
  ['website', { URL: 'example.com:8443/shop/?to=http://x' }, { name: 'example.com-8443-shop' }],
  ['website', { URL: 'http://ada:secret@example.com/s3cr3t' }, { name: 'example.com' }],
  ['website', { URL: 'bücher.example', Name: 'Our shop' }, { name: 'Our-shop' }],
  ['website', { URL: 'a.test', Title: ' Online shop ' }, { name: 'online-shop', title: 'Online shop' }],
  ['website', { URL: 'a.test', Title: 'Büro, Straße 1' }, { name: 'buro-strasse-1' }],
  ['website', { URL: 'a.test', Title: 'API (prod)' }, { name: 'api-prod' }],
  ['website', { URL: 'a.test', Title: 'Example.com ...' }, { name: 'example.com' }],
  ['website', { URL: 'a.test', Title: 'Магазин 2' }, { name: 'a.test', title: 'Магазин 2' }],
  ['website', { URL: 'a.test', Title: 'Shop', Name: 'Web' }, { name: 'Web' }],
  ['cron-job', { Title: '日本', Schedule: '1d' }, { name: 'cron-job' }],
  ['website', { URL: 'a.test', 'Check every': '1 hour 5 Minutes' }, check({ interval: '1h5m' })],
  [
    'website',
    { URL: 'a.test', 'Accepted status codes': '200-299, 401' },
    check({ assert: { status: ['200-299', 401] } }),
  ],
  ['website', { URL: 'a.test', 'Bypass caches': 'true' }, check({ cache_bust: true })],
  ['website', { URL: 'a.test', Labels: 'team=shop, tier: 1' }, { labels: { team: 'shop', tier: '1' } }],
  [
    'website',
    { URL: 'a.test', User: 'jörg', Password: 'p@ss:w0rd#1 ' },
    check({ header: { Authorization: [`Basic ${Buffer.from('jörg:p@ss:w0rd#1 ').toString('base64')}`] } }),
  ],
  [
    'website',
    {
      URL: 'a.test',
      'JSON path': '$.queue',
      'JSON value': '3',
      'Text that the page must not contain': 'Error',
    },
    check({ assert: { json: { '$.queue': { one_of: ['3', 3] } }, body_not: 'Error' } }),
  ],
  [
    'website',
    { URL: 'a.test', 'JSON path': 'a.b' },
    check({ assert: { json: { 'a.b': { exists: true } } } }),
  ],
  ['device', { Address: 'printer:9100' }, { name: 'printer-9100', ...check({ tcp: 'printer:9100' }) }],
  ['device', { Address: '2001:db8::1' }, check({ icmp: '2001:db8::1' })],
  ['device', { Address: '[2001:db8::1]:22' }, check({ tcp: '[2001:db8::1]:22' })],
  [
    'cron-job',
    { Name: 'a', Schedule: '@daily', 'Time zone': 'Asia/Tokyo' },
    { cron: '@daily', timezone: 'Asia/Tokyo' },
  ],
  ['cron-job', { Name: 'a', Schedule: 'every 2 days', 'Time zone': 'Asia/Tokyo' }, { every: '2d' }],
])('the %s form makes a valid definition of %j', (page, edits, expected) => {
  const form = forms.get(page)!;
  const definition = withEdits(form, form.initial, edits);
  expect(definition).toMatchObject(expected);
  expect(parseAppliedDefinition(form.kind as DefinitionKind, definition)).toMatchObject({
    ok: true,
    warnings: [],
  });
  expect(formOf(form.kind, definition)).toBe(form);
});

test.each(['', '0', '14'])(
  'the days of the certificate warning, "%s", are shown again as they were typed',
  (text) => {
    const form = forms.get('website')!;
    const field = form.fields.find(({ label }) => label.includes('certificate expires'))!;
    const stored = withEdits(form, form.initial, { URL: 'a.test', [field.label]: '7' });
    const edited = withEdits(form, stored, { [field.label]: text });
    expect(textOf(field, edited)).toBe(text);
    expect(parseAppliedDefinition('targets', edited).ok).toBe(true);
  },
);

test('an edit changes only the fields in which the user has typed', () => {
  const first = { id: 'a', http: 'https://a.test', method: 'POST', assert: { body: ['x, y', 'z'] } };
  const kept = { name: 'a', meta: { rack: '7' }, checks: [first, { id: 'b', dns: 'a.test' }] };
  const stored = { ...kept, from: { select: { node: 'web-*' } } };
  expect(withEdits(formOf('targets', stored), stored, { 'Check from these hosts': '' })).toStrictEqual(kept);
});

test.each(['', 'ok', 'true', '1.10', '"ok"', '{"max":100}'])(
  'the JSON value %j is shown again as it was typed, and stays when its path is changed',
  (text) => {
    const form = forms.get('website')!;
    const field = form.fields.find(({ label }) => label === 'JSON value')!;
    const stored = withEdits(form, form.initial, { URL: 'a.test', 'JSON path': 'a', 'JSON value': text });
    const edited = withEdits(form, stored, { 'JSON path': 'b' });
    expect(textOf(field, edited)).toBe(text);
    expect(parseAppliedDefinition('targets', edited).ok).toBe(true);
  },
);

test.each<[object, Edits, object]>([
  [{ body: ['a, b', 'c'] }, { 'Text that the page must contain': 'a, b, d' }, { body: ['a, b', 'd'] }],
  [{ body: 'a' }, { 'Text that the page must contain': 'a, b' }, { body: 'a, b' }],
  [{ body: ' a ' }, { 'Text that the page must contain': ' a ' }, { body: ' a ' }],
  [{ json: { a: 3 } }, { 'JSON path': 'b' }, { json: { b: 3 } }],
])('the assertion %j of a file, edited with %j, is %j', (before, edits, after) => {
  const edited = withEdits(forms.get('website')!, check({ assert: before }), edits);
  expect(edited.checks).toEqual([{ assert: after }]);
});

test('an edit of the JSON path keeps the other paths', () => {
  const stored = {
    name: 'a',
    ...check({ http: 'https://a.test', assert: { json: { a: 'x', b: { min: 1 } } } }),
  };
  const edited = withEdits(forms.get('website')!, stored, { 'JSON path': 'c' });
  expect(edited.checks).toEqual([{ http: 'https://a.test', assert: { json: { c: 'x', b: { min: 1 } } } }]);
});

test.each<[Edits, string[]]>([
  [{ Notes: 'x' }, []],
  [{ User: '', Password: '' }, []],
  [{ User: 'ada', Password: 'new' }, []],
  [{ Password: 'new' }, ['User']],
  [{ User: 'ada' }, ['Password']],
  [{ User: 'ada:secret', Password: '' }, ['User']],
  [{ 'Authorization header': 'Bearer x' }, ['Authorization header']],
  [{ 'JSON value': 'ok' }, ['JSON path']],
])('with a stored password, the edits %j have mistakes at %j', (edits, labels) => {
  const { fields } = forms.get('website')!;
  const stored = check({ http: 'https://a.test', header: { Authorization: ['Basic (hidden)'] } });
  const mistakes = compoundMistakes(fields, stored, edits);
  expect(mistakes.map(({ Path }) => fieldAt(fields, Path)?.label)).toEqual(labels);
});

test.each([
  [['checks', 0, 'http'], 'URL'],
  [['checks', 0, 'header', 'Authorization', 0], 'Authorization header'],
  [['checks', 0, 'assert', 'certificate_days'], 'Warn before the certificate expires'],
  [['checks', 1, 'http'], undefined],
  [['checks', 0], undefined],
  [[], undefined],
])('a mistake at %j belongs to the field %s', (path, label) => {
  const draft = check({ header: { Authorization: ['Bearer x'] } });
  expect(fieldAt(forms.get('website')!.fields, path, draft)?.label).toBe(label);
});

test('the form names the keys that it does not show', () => {
  const check = { id: 'a', http: 'https://a/', method: 'POST', header: { Authorization: 'x', 'X-Key': 'y' } };
  const target = { name: 'a', labels: { team: 'a' }, checks: [check, { id: 'b' }] };
  expect(keysWithoutField(formOf('targets', target), target)).toEqual(['method', 'header.X-Key', 'checks.1']);
  for (const form of forms.values()) expect(keysWithoutField(form, form.initial)).toEqual([]);
});

test.each<[Record<string, string>, object | undefined]>([
  [{ Group: 'Office' }, { group: 'Office', team: 'a' }],
  [{ Group: '' }, { team: 'a' }],
  [{ Labels: '' }, { group: 'Shop' }],
  [
    { Group: 'Office', Labels: 'team=b' },
    { group: 'Office', team: 'b' },
  ],
  [{ Group: '', Labels: '' }, undefined],
])('the group and the other labels are edited apart: %j', (edits, labels) => {
  const job = { name: 'job', every: '1h', labels: { group: 'Shop', team: 'a' } };
  expect(withEdits(formOf('cron_jobs', job), job, edits).labels).toEqual(labels);
});

test('“Depends on” changes the nodes, and keeps and names the entries that it cannot show', () => {
  const form = forms.get('cron-job')!;
  const kept = { node: 'db-1', service: 'postgres' };
  const stored = { name: 'a', depends_on: [{ node: 'web-1' }, kept] };
  expect(textOf(fieldAt(form.fields, ['depends_on', 0])!, stored)).toBe('web-1');
  expect(withEdits(form, stored, { 'Depends on': 'nas' }).depends_on).toEqual([kept, { node: 'nas' }]);
  expect(keysWithoutField(form, stored)).toEqual(['depends_on {node=db-1, service=postgres}']);
  const cleared = withEdits(form, { name: 'a', depends_on: [{ node: 'nas' }] }, { 'Depends on': '' });
  expect(cleared).toStrictEqual({ name: 'a' });
});

test.each([
  ['daily at 3am', true],
  ['every day at 3 am', true],
  ['every 15 minutes', false],
  ['0 3 1 1 1', false],
  ['@daily', false],
])('the schedule %j is answered with both forms: %s', (Schedule, isWrong) => {
  const mistake = fieldAt(forms.get('cron-job')!.fields, ['Schedule'])!.mistakeOf!(Schedule);
  expect(mistake).toEqual(isWrong ? expect.stringMatching(/0 3 \* \* \*.*15m/) : undefined);
});

test.each([
  ['office ', '', 'Office'],
  ['Lab', '', 'Lab'],
  ['shop', '', 'shop'],
  ['OFFICE', 'Office', 'OFFICE'],
])('the group %j, typed in place of %j, becomes %j', (Group, group, saved) => {
  const groups = ['Office', 'Shop', 'shop'];
  expect(withKnownGroup({ Group }, { labels: { group } }, groups)).toEqual({ Group: saved });
});

test.each(['Check every', 'Timeout'])('a number in “%s” is answered with a unit', (label) => {
  const field = fieldAt(forms.get('website')!.fields, [label])!;
  expect(field.mistakeOf!('60')).toBe('needs a unit (did you mean "60s"?)');
});

test.each([
  ['Check every', '0s', 'must be at least 1s'],
  ['Check every', '0.5m', undefined],
  ['URL', 'example.com:99999/a', 'the port must be at most 65535'],
  ['URL', 'https://example.com:8443/a:99999', undefined],
])('“%s” answers %j with %j', (label, text, mistake) => {
  expect(fieldAt(forms.get('website')!.fields, [label])!.mistakeOf!(text)).toBe(mistake);
});

test.each([
  ['SSH-2.0', 'SSH-2\\.0'],
  ['+OK (ready)', '\\+OK \\(ready\\)'],
  ['^220 ', '^220'],
  ['^\\+OK', '^\\+OK'],
  ['/OK|PONG/', 'OK|PONG'],
])('the answer %s of a port is stored as %s, and shown as it was typed', (typed, stored) => {
  const form = forms.get('device')!;
  const field = form.fields[1]!;
  const target = withEdits(form, form.initial, { Address: 'mail:25', [field.label]: typed });
  expect(target).toMatchObject(check({ tcp: 'mail:25', expect: stored }));
  expect(textOf(field, target)).toBe(typed.trim());
  // A ping has no answer to read.
  expect(JSON.stringify(withEdits(form, target, { Address: 'mail', [field.label]: typed }))).not.toContain(
    'expect',
  );
});
