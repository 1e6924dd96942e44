import { expect, test } from 'vitest';
import { readValues, writeValues } from '../../../agent/local/value-file.ts';
import { ValueHistory } from '../../../agent/local/value-history.ts';
import type { Metric } from '../../../checks/perfdata.ts';
import type { RunReport } from '../../../checks/reports.ts';
import type { Disk } from '../../../proto/runtime/host.ts';
import { writeFileAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import { SimDisk } from '../../sim/machine/disk.ts';
import { SeededRandom } from '../../sim/machine/random.ts';

const startMs = Date.UTC(2026, 11, 21);
const minuteMs = 60_000;

const definitionOf = (id: string, type = 'script') => ({ id, spec: { type } }) as RunReport['definition'];

function historyAt(wallMs: number) {
  const clock = { nowMs: wallMs };
  const history = new ValueHistory({ wallMs: () => clock.nowMs });
  const run = (id: string, durationMs: number, metrics: Array<Pick<Metric, 'name' | 'value'>> = []) => {
    const full = metrics.map((metric) => ({
      unit: '%',
      warning: '80',
      critical: '90',
      min: 0,
      max: 100,
      ...metric,
    }));
    const status = metrics.some(({ value }) => value >= 80) ? 'warning' : 'passing';
    const result = { status, output: '', metrics: full } as const;
    history.record({ definition: definitionOf(id), result, durationMs });
  };
  return { clock, history, run };
}

test('each step has the lowest, the mean and the highest value', () => {
  const { clock, history, run } = historyAt(startMs);
  run('disk', 100, [{ name: 'used', value: 40 }]);
  run('disk', 300, [{ name: 'used', value: 50 }]);
  clock.nowMs += 3 * minuteMs;
  run('disk', 500, [{ name: 'used', value: 90 }]);
  const [duration, used] = history.of('disk');
  expect(duration).toMatchObject({ name: '', unit: 's' });
  expect(used).toMatchObject({ name: 'used', unit: '%', warning: '80', critical: '90' });
  const [minutes, day] = used!.periods;
  expect(minutes).toEqual({
    stepMs: minuteMs,
    points: [
      [startMs, 40, 45, 50],
      [startMs + 3 * minuteMs, 90, 90, 90],
    ],
    counts: [2, 1],
  });
  expect(day!.points).toEqual([[startMs, 40, 60, 90]]);
});

test('old steps are replaced, also after a long pause', () => {
  const { clock, history, run } = historyAt(startMs);
  for (let minute = 0; minute < 300; minute++) {
    run('web', minute);
    clock.nowMs += minuteMs;
  }
  expect(history.of('web')[0]!.periods.map(({ points }) => points.length)).toEqual([119, 30]);
  clock.nowMs += 40 * 3_600_000;
  expect(history.of('web')[0]!.periods.map(({ points }) => points.length)).toEqual([0, 0]);
  run('web', 1);
  expect(history.of('web')[0]!.periods.map(({ points }) => points.length)).toEqual([1, 1]);
});

test('values that were measured before the clock was set back do not mix with new ones', () => {
  const { clock, history, run } = historyAt(startMs);
  run('web', 9_000);
  clock.nowMs -= 10 * 24 * 3_600_000;
  run('web', 1_000);
  expect(history.of('web')[0]!.periods.map(({ points }) => points.map((point) => point[2]))).toEqual([
    [1],
    [1],
  ]);
});

test('the number of values is limited, and a new one replaces only one that is no longer measured', () => {
  const { clock, history, run } = historyAt(startMs);
  const metrics = Array.from({ length: 100 }, (_, at) => ({ name: `m${at}`, value: at }));
  for (let minute = 0; minute < 90; minute++) {
    for (let check = 0; check < 40; check++) run(`check-${check}`, 1, metrics);
    clock.nowMs += minuteMs;
  }
  expect(history.of('check-0').map(({ periods }) => periods[0]!.points.length)).toEqual(Array(20).fill(90));
  expect(history.of('check-39')).toEqual([]);
  clock.nowMs += 60 * minuteMs;
  run('check-39', 1, metrics);
  expect(history.of('check-0')).toEqual([]);
  expect(history.of('check-39')).toHaveLength(20);
});

test('thresholds that have contradicted the status are left out until they change', () => {
  const { history } = historyAt(startMs);
  const shown = (status: RunReport['result']['status'], value: number, warning: string) => {
    const metrics = [{ name: '/', value, unit: 'GB', warning, critical: '', min: 0, max: null }];
    const definition = definitionOf('disk');
    history.record({ definition, result: { status, output: '', metrics }, durationMs: 1 });
    return history.of('disk')[1]!.warning;
  };
  expect(shown('passing', 32.6, '~:27.1')).toBe('');
  expect(shown('warning', 250, '~:27.1')).toBe('');
  expect(shown('warning', 250, '200')).toBe('200');
  expect(shown('passing', 200, '200')).toBe('200');
  expect(shown('passing', 5, '10:')).toBe('');
  expect(shown('passing', 5, '@1:9')).toBe('');
});

test.each([
  ['http', 'warning', ['', 'value']],
  ['http', 'critical', ['value']],
  ['tcp', 'critical', ['value']],
  ['tls', 'critical', ['value']],
  ['icmp', 'passing', ['', 'value']],
  ['icmp', 'critical', []],
  ['script', 'critical', ['', 'value']],
] as const)('a %s check that is %s adds to the series %j', (type, status, names) => {
  const { history } = historyAt(startMs);
  const metrics = [{ name: 'value', value: 3, unit: '', warning: '', critical: '', min: 0, max: null }];
  const result = { status, output: '', metrics };
  history.record({ definition: definitionOf('c', type), result, durationMs: 10_000 });
  expect(history.of('c').map(({ name }) => name)).toEqual(names);
});

test('each of 2,000 targets has its series, and the checks of the host keep theirs', () => {
  const { history, run } = historyAt(startMs);
  const ids = Array.from({ length: 2_000 }, (_, at) => `target-${at}/http`);
  const result = { status: 'passing', output: '' } as const;
  for (const id of ids)
    history.record({ definition: definitionOf(id, 'http'), result, durationMs: 5 }, 'targets');
  run('disk', 1);
  expect(['disk', ids[0]!, ids.at(-1)!].map((id) => history.of(id).length)).toEqual([1, 1, 1]);
});

test('the values continue after a restart, and a damaged file is ignored', async () => {
  const disk: Disk = new SimDisk({ random: new SeededRandom('values') });
  const warnings: string[] = [];
  await disk.makeFolder('/local');
  const logger = { warn: (text: string) => warnings.push(text) };
  const ports = { disk, folder: { part: () => '/local' } as never, logger: logger as never };
  expect([await readValues(ports), warnings]).toEqual([[], []]);
  const [before, after] = [historyAt(startMs), historyAt(startMs + 3 * minuteMs)];
  before.run('disk', 100, [{ name: 'used', value: 40 }]);
  await writeValues(ports, before.history.save());
  after.history.restore(await readValues(ports));
  before.clock.nowMs = after.clock.nowMs;
  for (const { run } of [before, after]) run('disk', 300, [{ name: 'used', value: 50 }]);
  expect(after.history.of('disk')).toEqual(before.history.of('disk'));

  const bytes = Uint8Array.from((await disk.readFile('/local/values.bin'))!).fill(0x55, 500, 501);
  await writeFileAtomically(disk, '/local/values.bin', bytes);
  expect(await readValues(ports)).toEqual([]);
  expect(warnings).toEqual([expect.stringMatching(/values.bin.*checksum is wrong/)]);
});
