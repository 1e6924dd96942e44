/** The copies of subscribers follow real agents, and the checker finds that they did not under the rules of 2.0. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { commandLevels } from '../../../proto/version.ts';
import { configOf, WholeSystem } from './cluster.ts';
import { FilteredCopies } from './filtered-copies.ts';
import type { SystemHost } from './host.ts';
import { checkOf } from './planned-work.ts';

type Step = (host: SystemHost) => void;

const nothing: Step = () => {};
const shutDown: Step = (host) => host.shutDown();
const boot: Step = (host) => host.start();
const removeLabelledCheck: Step = (host) => {
  host.programs = host.programs.slice(1);
  void host.reload();
};

describe.each([
  [
    'a check with a label is removed',
    ['team=red'],
    nothing,
    removeLabelledCheck,
    /check a1\/shop is passing .* should be gone/,
  ],
  ['a host is shut down', [], nothing, shutDown, /a1\/.* should be gone/],
  ['a host with a service boots', [], shutDown, boot, /check a1\/db comes before its service/],
])('%s', (_, labels, prepare, change, faultAtLevel8) => {
  async function difference(): Promise<string> {
    const system = await WholeSystem.create({ seed: 'copies', servers: 1, agents: 1 });
    const host = system.clients[0]!;
    const { services, checks } = await configOf({}, { services: [{ name: 'db', checks: [checkOf('db')] }] });
    host.configure = (config) => ({ ...config, services, checks });
    system.devices.add('db');
    system.start();
    await system.clock.settleFor(15_000);
    prepare(host);
    await system.clock.settleFor(5_000);
    const copies = new FilteredCopies(system, [{ filter: { ...everyEvent, labels }, hasServices: true }]);
    expect(await copies.difference()).toBe('');
    change(host);
    await system.clock.settleFor(15_000);
    return copies.difference();
  }

  test('the copy follows', async () => expect(await difference()).toBe(''));

  test('it did not at level 8', async () => {
    const levels = { ...commandLevels };
    Object.assign(commandLevels, { supported: 8 });
    onTestFinished(() => void Object.assign(commandLevels, levels));
    expect(await difference()).toMatch(faultAtLevel8);
  });
});
