import { expect, test } from 'vitest';
import { formatEntries } from '../../../../agent/cli/commands/problems.ts';
import { plainDisplay } from '../../../../agent/cli/terminal.ts';
import { problem } from '../../ui/problem.ts';

test('each host behind a failed site is listed with its own status', () => {
  const node = (Node: string, Status: 'failed' | 'missing', Causes = ['porto']) =>
    problem({ ID: Node, Kind: 'node', Node, Status, Causes });
  const hosts = [node('till-1', 'missing'), node('till-2', 'failed'), node('till-3', 'failed')];
  const [text] = formatEntries([node('porto', 'failed', []), ...hosts], plainDisplay);
  expect(text).toContain('1 host (missing): till-1\n');
  expect(text).toContain('2 hosts (failed): till-2, till-3');
});

test('the workloads of a dead Kubernetes node are listed by name', () => {
  const host = problem({ ID: 'a', Kind: 'node', Node: 'a', Status: 'failed' });
  const workloads = ['k8s:deployment/shop/web', 'k8s:deployment/shop/cart'].map((ID) =>
    problem({ ID, Kind: 'check', Node: 'prod', CheckID: ID, Causes: ['a'] }),
  );
  const [text] = formatEntries([host, ...workloads], plainDisplay, new Map([['prod', 'site']]));
  for (const { CheckID } of workloads) expect(text).toContain(`affects prod/${CheckID}`);
});

test('what depends on a failed service is not listed as its cause', () => {
  const service = (name: string) =>
    problem({ ID: `service-${name}`, Kind: 'service', Node: '', ServiceName: name, Causes: [name] });
  const check = (ID: string, ServiceName: string, Causes: string[] = []) =>
    problem({ ID, Kind: 'check', Node: 'web-1', CheckID: ID, ServiceName, Causes });
  const checks = [
    check('haproxy', 'haproxy', ['nginx']),
    check('nginx', 'nginx'),
    check('nginx:repair', 'nginx'),
  ];
  const [text] = formatEntries([service('nginx'), service('haproxy'), ...checks], plainDisplay);
  expect(text!.match(/cause +\S+/g)).toEqual([expect.stringMatching(/web-1\/nginx,?$/)]);
  expect(text!.match(/affects/g)).toHaveLength(3);
});
