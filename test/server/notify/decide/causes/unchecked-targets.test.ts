/** A target that nobody checks any more is named to its receivers, once. */
import { expect, test } from 'vitest';
import { acknowledge } from '../../commands.ts';
import { Teams, target } from '../../teams.ts';

const [port] = target('printer').checks;
const printer = { name: 'printer', receivers: ['shop'], checks: [port!, { ...port!, id: 'other' }] };

type Hosts = Record<string, { site?: string }>;

function checkedFrom(hosts: Hosts): Teams {
  const run = new Teams();
  for (const [name, options] of Object.entries(hosts)) run.fleet.addHost(name, options);
  run.fleet.applyFiles({ targets: [printer] });
  run.write({ kind: 'targets.assign', moves: [['printer', Object.keys(hosts)]] });
  setPrinter(run, 'passing');
  run.seconds(120);
  return run;
}

function setPrinter(run: Teams, status: 'passing' | 'critical' | 'stale'): void {
  for (const { id } of printer.checks) {
    run.fleet.setTarget('printer', status, '', undefined, id);
    run.seconds(20);
  }
}

/** The receiver of each message that names the target. */
function named(run: Teams): string[] {
  return run
    .messages()
    .flatMap((text) => (text.includes('printer') ? text.split(':')[0]! : []))
    .sort();
}

test.each<[string, Hosts]>([
  ['its only host', { a: {} }],
  ['three hosts', { a: {}, b: {}, c: {} }],
  ['a remote host', { a: { site: '' } }],
  ['two remote hosts', { a: { site: '' }, b: { site: '' } }],
  ['a remote host and another host', { a: { site: '' }, b: {} }],
  ['a site', { a: { site: 'lisbon' } }],
  ['two sites', { a: { site: 'lisbon' }, b: { site: 'porto' } }],
])('after the messages about %s', (_, hosts) => {
  const run = checkedFrom(hosts);
  for (const [name, { site }] of Object.entries(hosts)) {
    if (site) run.fleet.failSite(site);
    else run.fleet.fail(name);
    run.seconds(30);
  }
  setPrinter(run, 'stale');
  run.seconds(1_800);
  expect(named(run)).toEqual(['ops', 'shop']);
});

test.each([
  ['one host has failed, and the other is in maintenance', ['b'], ['ops', 'shop']],
  ['all its hosts are in maintenance', ['a', 'b'], []],
])('when %s', (_, planned, expected) => {
  const run = checkedFrom({ a: {}, b: {} });
  for (const name of planned) run.fleet.setMaintenance(name, true);
  for (const name of ['a', 'b']) run.fleet.fail(name);
  run.seconds(30);
  setPrinter(run, 'stale');
  run.seconds(600);
  expect(named(run)).toEqual(expected);
});

test('when two remote hosts fail at the same moment', () => {
  const run = checkedFrom({ a: { site: '' }, b: { site: '' } });
  for (const name of ['a', 'b']) run.fleet.fail(name);
  run.seconds(30);
  setPrinter(run, 'stale');
  run.seconds(600);
  expect(named(run)).toEqual(['ops', 'shop']);
});

test('the message about a site names each of 20 targets', () => {
  const run = new Teams();
  const names = Array.from({ length: 20 }, (_, at) => `printer-${at + 10}`);
  run.fleet.addHost('a', { site: 'lisbon' });
  run.fleet.applyFiles({ targets: names.map((name) => target(name)) });
  run.write({ kind: 'targets.assign', moves: names.map((name) => [name, ['a']]) });
  run.seconds(120);
  run.fleet.failSite('lisbon');
  run.seconds(60);
  expect(
    run
      .messages()
      .join()
      .match(/printer-\d+/g),
  ).toEqual(names);
});

test.each([
  ['is notified if it turns out to be down', 'passing', ['ops', 'shop']],
  ['is not notified again if it was down before', 'critical', []],
] as const)('when its host returns, it %s', (_, before, expected) => {
  const run = checkedFrom({ a: {} });
  const set = (status: 'passing' | 'critical' | 'stale') => {
    run.fleet.setTarget('printer', status);
    run.seconds(300);
  };
  set(before);
  run.fleet.fail('a');
  set('stale');
  run.messages();
  run.fleet.start('a');
  set('critical');
  expect(named(run)).toEqual(expected);
});

test.each([
  ['does not cover a failure that shows later', 'passing', ['ops', 'shop']],
  ['still covers the failure from before', 'critical', []],
] as const)('the acknowledgement of a stale target %s', (_, before, expected) => {
  const run = checkedFrom({ a: {} });
  const set = (status: 'passing' | 'critical' | 'stale') => {
    run.fleet.setTarget('printer', status);
    run.seconds(300);
  };
  const acknowledgePort = () => {
    run.write(acknowledge({ node: 'printer', check: 'port' }));
    run.seconds(10);
    run.messages();
  };
  set(before);
  run.fleet.fail('a');
  set('stale');
  acknowledgePort();
  run.fleet.start('a');
  set('critical');
  expect(named(run)).toEqual(expected);

  acknowledgePort();
  set('stale');
  set('critical');
  run.hours(30);
  expect(named(run)).toEqual([]);
});
