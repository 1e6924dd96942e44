/** A target that nobody checks any more is named to its receivers, once. */
import { expect, test } from 'vitest';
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

function setPrinter(run: Teams, status: 'passing' | 'stale'): void {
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
