/**
 * Definitions of `rollcall apply` with a key that a later release has added. Here, `udp` and others pose as
 * such keys.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { admit } from '../../../../agent/local/applied/admit.ts';
import { defaultAppliedPolicy } from '../../../../proto/schema/applied-rights.ts';
import {
  type DefinitionKind,
  levelOfDefinition,
  parseAppliedDefinition,
} from '../../../../proto/schema/definitions/applied.ts';
import { keyLevels } from '../../../../proto/schema/definitions/key-levels.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { effectsOf } from '../../../../server/leader/applied/effects.ts';
import { planApply } from '../../../../server/leader/applied/plan.ts';
import { FsmHarness, identityOf } from '../../fsm-harness.ts';
import { finish } from './sources.ts';

const oldLevel = commandLevels.supported;
const newLevel = oldLevel + 1;
const added = ['check.udp', 'check.method=PATCH', 'targets.from.spread', 'cron_jobs.receivers'];
beforeAll(() => {
  Object.assign(commandLevels, { supported: newLevel });
  for (const key of added) keyLevels[key] = newLevel;
});
afterAll(() => {
  Object.assign(commandLevels, { supported: oldLevel });
  for (const key of added) delete keyLevels[key];
});

const udp = { id: 'syslog', udp: 'localhost:514', allow_silence: true, interval: '10s' };
const http = { id: 'web', http: 'http://localhost/', interval: '10s' };

/** A cluster at this level with the hosts `old`, whose agent supports only `oldLevel`, and `new`. */
function warningsAt(level: number, kind: DefinitionKind, definition: object): string[] {
  const harness = new FsmHarness(level);
  for (const [node, level] of Object.entries({ old: oldLevel, new: newLevel })) {
    const identity = { ...identityOf(node), settings: { level } };
    harness.commit({ kind: 'sync', identity, journalId: 'j', revision: 0, services: [], checks: [] });
  }
  const { state } = harness.fsm;
  const plan = finish(planApply(state, [{ kind, source: JSON.stringify(definition) }], false));
  return finish(effectsOf(state, plan)).warnings;
}

test.each([
  ['fleet_checks', http, 0],
  ['fleet_checks', { ...http, labels: { udp: 'yes' }, method: 'POST' }, 0],
  ['fleet_checks', udp, newLevel],
  ['fleet_checks', { ID: 'syslog', UDP: 'localhost:514', Interval: '10s' }, newLevel],
  ['fleet_checks', { ...http, method: 'PATCH' }, newLevel],
  ['targets', { name: 't', checks: [http], from: { agents: 1 } }, 0],
  ['targets', { name: 't', checks: [http, udp] }, newLevel],
  ['targets', { name: 't', checks: [http], from: { spread: 'zone' } }, newLevel],
  ['cron_jobs', { name: 'backup', every: '1d' }, 0],
  ['cron_jobs', { name: 'backup', every: '1d', receivers: 'mail' }, newLevel],
  ['cron_jobs', { name: 'backup', every: '1d', receivers: [] }, newLevel],
] as const)('%s %j needs level %i', (kind, definition, level) => {
  expect(levelOfDefinition(kind, definition)).toBe(level);
});

test('a new key is refused until the upgrade is finalized, because an old server could not read it', () => {
  expect(warningsAt(oldLevel, 'fleet_checks', http)).toEqual([]);
  expect(() => warningsAt(oldLevel, 'fleet_checks', udp)).toThrow(
    /"syslog" is new .*operator finalize-upgrade/,
  );
});

test('apply names the hosts whose agent is too old for a check', () => {
  expect(warningsAt(newLevel, 'fleet_checks', udp)).toEqual([
    'fleet_checks syslog: will not run on old, because the version of rollcall on the host is too old for the check: upgrade it',
  ]);
  const from = (node: string) => ({ name: 't', checks: [udp], from: { select: { node } } });
  expect(warningsAt(newLevel, 'targets', from('new'))).toEqual([]);
  expect(warningsAt(newLevel, 'targets', from('old'))).toEqual([
    expect.stringMatching(/no agent will check.*too old/),
  ]);
});

test('an agent that is too old for a check reports that, and does not run it without the new key', async () => {
  const typeOf = async (keys: object) => {
    const parsed = parseAppliedDefinition('fleet_checks', { id: 'c', interval: '1m', ...keys });
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
    return (await admit(parsed.definition, defaultAppliedPolicy)).spec;
  };
  expect(await typeOf(udp)).toMatchObject({ type: 'udp' });
  Object.assign(keyLevels, { 'check.udp': commandLevels.supported + 1 });
  expect(await typeOf(udp)).toMatchObject({ type: 'refused', reason: expect.stringContaining('too old') });
});
