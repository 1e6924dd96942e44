import { expect, test } from 'vitest';
import { defaultLayer, devLayer } from '../../../agent/config/defaults.ts';
import { formatProblem, Problems } from '../../../agent/config/problems.ts';
import { applyRules, hostLayer } from '../../../agent/config/rules.ts';
import type { HostFacts } from '../../../agent/config/sources/host-addresses.ts';
import { mergeLayers } from '../../../agent/config/sources/merge.ts';
import { fromPlain, type SourceObject, toPlain } from '../../../agent/config/sources/source-tree.ts';

const host: HostFacts = {
  defaultInterface: 'eth0',
  hostname: 'box.example.org',
  folder: '/',
  addresses: [{ interface: 'eth0', address: '10.0.0.5', family: 4, loopback: false }],
  env: {},
};

function apply(value: object, more: { dev?: boolean; complete?: boolean } = {}) {
  const { dev = false, complete = true } = more;
  const problems = new Problems();
  const file = fromPlain(value, { file: 'f', line: 0, column: 0 }) as SourceObject;
  const layers = [defaultLayer(), hostLayer(host), ...(dev ? [devLayer()] : []), file];
  const tree = applyRules(mergeLayers(layers), { dev, complete }, problems);
  return {
    tree,
    plain: toPlain(tree) as Record<string, unknown>,
    problems: problems.sorted([]).map(formatProblem),
  };
}

test('the default node name is the host name without invalid characters', () => {
  expect(apply({ data_dir: 'x' }).plain.node_name).toBe('box.example.org');
  expect(toPlain(hostLayer({ ...host, hostname: 'Jörg’s box' }))).toEqual({ node_name: 'J-rg-s-box' });
  expect(toPlain(hostLayer({ ...host, hostname: '' }))).toEqual({});
});

test('bootstrap means bootstrap_expect: 1', () => {
  const { plain, problems } = apply({ data_dir: 'x', server: true, bootstrap: true });
  expect(problems).toEqual([]);
  expect(plain.bootstrap_expect).toBe(1);
  expect(
    apply({ data_dir: 'x', server: true, bootstrap: true, bootstrap_expect: 3, retry_join: ['a'] }).problems,
  ).toEqual(['f: error: bootstrap: cannot be combined with bootstrap_expect: remove one of them']);
});

test('a server without bootstrap_expect and retry_join, and an even number of servers, cause warnings', () => {
  expect(apply({ data_dir: 'x', server: true }).problems).toEqual([
    expect.stringContaining('this server has no members to join'),
  ]);
  expect(apply({ data_dir: 'x', server: true, bootstrap_expect: 4, retry_join: ['a'] }).problems).toEqual([
    'f: warning: bootstrap_expect: 4 servers tolerate no more failed servers than 3 do: use 3 or 5',
  ]);
});

test('bootstrap_expect needs server: true', () => {
  expect(apply({ data_dir: 'x', bootstrap_expect: 3 }).problems).toEqual([
    'f: error: bootstrap_expect: only servers bootstrap a cluster: set server: true (--server)',
  ]);
  expect(apply({ bootstrap_expect: 3 }, { complete: false }).problems).toEqual([]);
});

test('data_dir is required, and has no effect with --dev', () => {
  expect(apply({}).problems).toEqual([expect.stringMatching(/^configuration: error: data_dir: is missing/)]);
  expect(apply({}, { complete: false }).problems).toEqual([]);
  expect(apply({ data_dir: 'x' }, { dev: true }).problems).toEqual([
    'f: warning: data_dir: has no effect with --dev, which stores nothing on disk',
  ]);
});

test('two listeners with the same address and port are an error', () => {
  const twice = { data_dir: 'x', ports: { http: 8301 } };
  expect(apply({ ...twice, client_addr: '0.0.0.0' }).problems).toEqual([
    'f: error: ports.http: 8301 is the port of ports.serf_lan too',
  ]);
  expect(apply({ ...twice, bind_addr: '10.0.0.5', client_addr: '127.0.0.1' }).problems).toEqual([]);
  // A client agent opens no RPC port. Ports that the system chooses are never in conflict.
  expect(apply({ data_dir: 'x', ports: { serf_lan: 8300 } }).problems).toEqual([]);
  expect(apply({ data_dir: 'x', ports: { serf_lan: 0, http: 0 }, bind_addr: '127.0.0.1' }).problems).toEqual(
    [],
  );
});

test('enable_script_checks warns about who can run programs', () => {
  const scripts = { data_dir: 'x', enable_script_checks: true };
  expect(apply(scripts).problems).toEqual([
    expect.stringContaining('every process of this host may run commands'),
  ]);
  expect(apply({ ...scripts, client_addr: '127.0.0.1 10.0.0.5' }).problems).toEqual([
    expect.stringContaining('every client that can connect to 10.0.0.5 can run commands'),
  ]);
});

test('settings of rollcall are errors where they have no effect', () => {
  expect(
    apply({ data_dir: '/d', event_log: { max_age: '1h' }, addresses: { read_only: '::' } }).problems,
  ).toEqual([
    'f: error: event_log.max_age: has no effect on a client agent: set it on the servers',
    'f: error: addresses.read_only: has no effect without a port: set ports.read_only',
  ]);
});

test('the remote port needs an enrolled server and a port of its own, and its other keys need the port', () => {
  const server = { data_dir: 'x', server: true, bootstrap: true };
  const problemsOf = (keys: object) => apply({ ...server, ...keys }).problems.join('\n');
  expect(problemsOf({ ports: { remote: 8443 } })).toMatch(
    /error: ports.remote: needs a cluster .*rollcall init/,
  );
  expect(problemsOf({ ports: { remote: 8300 } })).toContain(
    'ports.remote: 8300 is the port of ports.server too',
  );
  expect(problemsOf({ remote: { advertise_url: 'https://a.example' } })).toContain(
    'remote.advertise_url: has no effect without a port',
  );
  expect(apply({ data_dir: 'x', ports: { remote: 8443 } }).problems).toEqual([
    'f: error: ports.remote: has no effect on a client agent: set it on the servers',
  ]);
});
