import { expect, test } from 'vitest';
import { ask } from '../harness.ts';

test('maint turns maintenance mode on and off and lists it', async () => {
  const answers = {
    'PUT /v1/agent/maintenance': {},
    'PUT /v1/agent/service/maintenance/web%3A1': {},
    'GET /v1/agent/checks': {
      body: {
        _node_maintenance: { CheckID: '_node_maintenance', Node: 'n1', Notes: 'new kernel', Definition: {} },
        '_service_maintenance:web:1': {
          CheckID: '_service_maintenance:web:1',
          Node: 'n1',
          Notes: 'deploy',
          Definition: { TimeLimit: { UntilMs: Date.UTC(2026, 11, 24, 22) } },
        },
        disk: { CheckID: 'disk', Node: 'n1', Notes: '' },
      },
    },
  };
  const enabled = await ask(answers, ['maint', '--enable', '--reason', 'new kernel']);
  expect(enabled.out).toBe('Maintenance mode of the node is on.\n');
  expect(Object.fromEntries(enabled.requests.at(-1)!.query)).toEqual({
    enable: 'true',
    reason: 'new kernel',
  });
  const disabled = await ask(answers, ['maint', '--disable', '--service', 'web:1']);
  expect(disabled.out).toBe('Maintenance mode of the service web:1 is off.\n');
  expect(Object.fromEntries(disabled.requests.find(({ method }) => method === 'PUT')!.query)).toEqual({
    enable: 'false',
  });
  expect((await ask(answers, ['maint'])).out).toBe(
    'Node  Service  Ends                  Reason\nn1             never                 new kernel\nn1    web:1    2026-12-24 22:00:00Z  deploy\n',
  );
});

test.each([
  ['off', 'Use: rollcall maint --disable'],
  ['--for 5m apt-get upgrade', 'Write -- before a command'],
  ['--for 5m apt-get -y upgrade', 'Write -- before apt-get'],
  ['--enable --for 1h printer', 'maint --enable --node printer --for 1h\n'],
  ['--enable --for 90m printer', 'silence add --maintenance --node printer --for 1h30m '],
  ['-- reboot', 'a command needs a time limit'],
  ['--for 5m --node w2 -- reboot', 'a command runs on this host'],
  ['--enable --wait 1h', 'need a command'],
])('maint %s runs nothing, and says what to type', async (words, advice) => {
  const { code, error, requests } = await ask({}, ['maint', ...words.split(' ')]);
  expect([code, error, requests]).toEqual([2, expect.stringContaining(advice), []]);
});
