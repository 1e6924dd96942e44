import { expect, test } from 'vitest';
import { serviceOf, stateOfContainers, stateOfUnits } from '../../../../agent/cli/repair/service.ts';

test.for<[string | string[], string | undefined]>([
  ['systemctl restart nginx', 'systemctl nginx'],
  [
    '/bin/systemctl --no-block start php-fpm postgresql@15-main.service',
    '/bin/systemctl php-fpm postgresql@15-main.service',
  ],
  ['systemctl --user restart shop', 'systemctl --user shop'],
  ['sudo -n systemctl reload-or-restart shop', 'systemctl shop'],
  ['service nginx restart', 'systemctl nginx'],
  [['sh', '-c', 'nginx -t && systemctl restart nginx'], 'systemctl nginx'],
  ['docker restart shop', 'docker shop'],
  ['podman container start shop', 'podman shop'],
  ['systemctl reload nginx', undefined],
  ['systemctl -H db-1 restart nginx', undefined],
  ['systemctl restart nginx --host=db-1', undefined],
  ['ssh db-1 systemctl restart nginx', undefined],
  ['docker compose restart shop', undefined],
  ['docker restart -t 5 shop', undefined],
  ['/opt/app/bin/restart', undefined],
])('the service of %s', ([command, expected]) => {
  const service = serviceOf(typeof command === 'string' ? command.split(' ') : command);
  expect(service && [service.program, ...service.options, ...service.names].join(' ')).toBe(expected);
});

const unit = (states: string, more = '') => {
  const [active, sub] = states.split(' ');
  const lines = `LoadState=loaded ActiveState=${active} SubState=${sub} Job= NRestarts=0 InactiveExitTimestampMonotonic=7000000 ${more}`;
  return lines.trim().replaceAll(' ', '\n');
};

test.for<[string, string | undefined]>([
  [unit('active running'), 'started 3000 false'],
  [unit('activating start', 'NRestarts=2'), 'started 3000 true'],
  [unit('activating auto-restart'), 'pending 0 true'],
  [unit('deactivating stop-sigterm', 'Job=81'), 'pending 0 false'],
  [unit('failed failed'), 'stopped 0 false'],
  [`${unit('failed failed')}\n\n${unit('active running')}`, 'started 3000 false'],
  [unit('active exited'), undefined],
  [unit('inactive dead', 'LoadState=not-found'), undefined],
  ['', undefined],
])('the state of units %#', ([shown, expected]) => {
  const state = stateOfUnits(`${shown}\n`, 10_000);
  expect(state && Object.values(state).join(' ')).toBe(expected);
});

test.for([
  ['running', 0, 'started 3000 false'],
  ['running', 2, 'started 3000 true'],
  ['restarting', 2, 'pending 0 true'],
  ['stopping', 0, 'pending 0 false'],
  ['exited', 0, 'stopped 0 false'],
] as const)('the state of a container that is %s after %i restarts', ([Status, RestartCount, expected]) => {
  const inspected = [{ RestartCount, State: { Status, StartedAt: '1970-01-01T00:00:07.000123456Z' } }];
  expect(Object.values(stateOfContainers(JSON.stringify(inspected), 10_000)!).join(' ')).toBe(expected);
});
