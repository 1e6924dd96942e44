import { expect, test } from 'vitest';
import { define } from '../../checks/fakes.ts';
import { localHost } from './harness.ts';

const fleetCheck = define({ id: 'job', name: 'job', ttl: '1m' });
const localCheck = define({ id: 'job', name: 'job', ttl: '1h' });
const settings = (...checks: Array<typeof localCheck>) => ({
  services: [],
  checks,
  enableScriptChecks: false,
});

test('a local check that is added later is reported once, and marked for as long as it overrides', () => {
  const { local, state, overridden } = localHost();
  const marks = () => Object.keys(state.check('job')!.definition).filter((key) => key.endsWith('FleetCheck'));
  local.start(settings(), [fleetCheck]);
  expect([marks(), overridden]).toEqual([['FleetCheck'], []]);
  local.apply(settings(localCheck));
  local.apply(settings(localCheck));
  expect([marks(), overridden]).toEqual([['OverridesFleetCheck'], ['job']]);
  local.setFleetChecks([]);
  expect(marks()).toEqual([]);
  local.setFleetChecks([fleetCheck]);
  expect([marks(), overridden]).toEqual([['OverridesFleetCheck'], ['job', 'job']]);
  local.apply(settings());
  expect(marks()).toEqual(['FleetCheck']);
});

test('a changed file wins over a fleet check, which wins over a default, and no switch removes the check', () => {
  const { local, records, overridden } = localHost();
  const packaged = { ...localCheck, name: 'default', isDefault: true };
  local.start(settings(packaged), [{ ...fleetCheck, name: 'fleet' }]);
  local.apply(settings(packaged));
  expect(overridden).toEqual([]);
  local.apply(settings({ ...localCheck, name: 'file' }));
  local.apply(settings(packaged));
  local.setFleetChecks([]);
  local.apply(settings());
  const changes = records.map((record) => (record.kind === 'check.put' ? record.check.name : record.kind));
  expect(changes).toEqual(['fleet', 'file', 'fleet', 'default', 'check.remove']);
});

test('a default check stops only while the host runs the fleet check that names it in replaces_default', () => {
  const { local, state } = localHost();
  const ofRole = { ...fleetCheck, id: 'job-db', replacesDefault: 'job' };
  local.start(settings({ ...localCheck, isDefault: true }));
  const keepsJob = (...fleet: Array<typeof fleetCheck>) => {
    local.setFleetChecks(fleet);
    return state.check('job') !== undefined;
  };
  expect(keepsJob(ofRole)).toBe(false);
  expect(keepsJob()).toBe(true);
  expect(keepsJob(fleetCheck, ofRole)).toBe(true);
  expect(keepsJob({ ...ofRole, intervalMs: 60_000, spec: { type: 'refused', reason: 'no right' } })).toBe(
    true,
  );
});
