/** The rule of `outage-and-warning.test.ts`, on random histories. */
import { expect, test } from 'vitest';
import type { QueuedNotification } from '../../../../server/state/fsm/notify/notifications.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { acknowledge } from '../commands.ts';
import { Scenario } from '../scenario.ts';

const minutes = 60;

/** Returns what a random history tells of the outages of `app`, which is `good` between them. */
function toldOutages(seed: number, good: 'passing' | 'warning'): string[] {
  const random = new SeededRandom(seed);
  const run = new Scenario();
  run.traits = { isForPeople: true };
  run.restart();
  const keys = random.unit() < 0.5 ? { depends_on: [{ node: 'router' }] } : {};
  const service = random.unit() < 0.3 ? 'shop' : '';
  const set = (status: 'passing' | 'warning' | 'critical') =>
    run.fleet.setCheck('web', 'app', status, { ...keys, service });
  const wait = (...ranges: number[]) =>
    run.seconds(random.int(1, ranges[random.int(0, ranges.length)]!) + 0.5);
  const toggles = [
    (isOn: boolean) => run.fleet.setMaintenance('web', isOn),
    (isOn: boolean) => run.fleet.setMaintenance('router', isOn),
    (isOn: boolean) => (isOn ? run.fleet.fail('router') : run.fleet.start('router')),
  ].map((toggle) => ({ toggle, isOn: false }));
  const disturb = () => {
    const choice = random.int(0, 14);
    const chosen = toggles[choice] ?? toggles.find(({ isOn }) => isOn && choice < 9);
    if (chosen) chosen.isOn = !chosen.isOn;
    chosen?.toggle(chosen.isOn);
    if (choice === 9) run.restart();
  };
  run.fleet.addHost('router');
  if (service !== '') run.fleet.addService('web', service);
  set('passing');
  set(good);
  run.seconds(random.int(1, 30 * minutes));
  for (let outage = 0; outage < 12; outage++) {
    set('critical');
    wait(5, 40, 200);
    if (random.unit() < 0.2) run.write(acknowledge({ node: 'web', check: 'app' }));
    disturb();
    wait(2, 40);
    set(good);
    wait(50, 200, 900);
    disturb();
    wait(2, 40);
  }
  run.seconds(10 * minutes);
  let isDown = false;
  return run.sent.flatMap(({ kind, alerts, createdWallMs, context }: QueuedNotification) => {
    const alert = alerts.find(({ check }) => check === 'app');
    const time = new Date(createdWallMs).toISOString().slice(11, 19);
    // An outage that is over when it is told is one message if the check passes, and two if it is a warning.
    if (alert !== undefined && kind === 'resolved' && context?.startsWith('This was over before'))
      return [`${time} firing`, `${time} end`];
    if (alert === undefined || (alert.status !== 'critical' && !isDown)) return [];
    isDown = alert.status === 'critical';
    return `${time} ${isDown ? kind : 'end'}`;
  });
}

test('random histories tell the same outages and their ends in the same seconds', () => {
  for (let seed = 1; seed <= Number(process.env.ROLLCALL_OUTAGE_SEEDS ?? 15); seed++)
    expect(toldOutages(seed, 'warning'), `seed ${seed}`).toEqual(toldOutages(seed, 'passing'));
});
