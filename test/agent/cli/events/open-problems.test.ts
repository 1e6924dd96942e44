import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../../../agent/cli/program.ts';
import type { Reply } from '../../../http/server.ts';
import { fakeAgent, Terminal } from '../harness.ts';

const opened = (Offset: number) => ({
  Offset,
  Ref: 0,
  Kind: 'alert.opened',
  To: 'critical',
  Evidence: { ID: `p${Offset}` },
});
const resolved = (Offset: number, Ref: number) => ({
  ...opened(Ref),
  Offset,
  Ref,
  Kind: 'alert.resolved',
  To: 'passing',
});
const gap = (From: number, Reason: string) => ({ Gap: { From, To: 100, Reason } });
type Entry = ReturnType<typeof opened | typeof gap>;
const lastOffsetOf = (entry: Entry) => ('Gap' in entry ? entry.Gap.To : entry.Offset);
const lines = (...records: object[]) => records.map((record) => `${JSON.stringify(record)}\n`).join('');

/**
 * `start` runs the subscriber once, up to the end of `log`. `cursor` is the offset that the servers have
 * stored for it.
 */
function subscriber(options = '--open') {
  const home = mkdtempSync(join(tmpdir(), 'rollcall-subscriber-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const start = async (cursor: number | null, log: Entry[], open: Entry[] = []) => {
    const end = { Position: lastOffsetOf(log.at(-1)!) };
    const takeover = { Position: cursor ?? end.Position, Takeover: true };
    const last = { Offset: 999, Kind: 'node.joined' };
    const agent = await fakeAgent(({ path, query, method }) => {
      const later = log.filter(
        (entry) => lastOffsetOf(entry) > Number(query.get('after') ?? takeover.Position),
      );
      const replies: Record<string, Reply> = {
        '/v1/events/cursors/pager':
          cursor === null && method === 'GET'
            ? { status: 404, headers: { 'X-Rollcall-Error': 'NOT_FOUND' } }
            : { body: { Offset: cursor, PendingProblems: 0 } },
        '/v1/events': { body: lines(...later, end) },
        '/v1/events/problems': { body: lines(...open, end) },
        '/v1/events/stream': { stream: (response) => response.write(lines(takeover, ...later, last)) },
      };
      return replies[path];
    });
    const terminal = new Terminal();
    Object.assign(terminal.env, { HOME: home, XDG_STATE_HOME: '' });
    const ended = run(
      `events -f ${options} --cursor pager --format json --http-addr ${agent.address}`.split(' '),
      terminal,
    );
    await expect.poll(() => terminal.out).toContain(last.Kind);
    terminal.stop.abort();
    await ended;
    const events = terminal.out
      .split('\n')
      .filter((line) => line.includes('alert.'))
      .map((line) => JSON.parse(line));
    return { told: events.map(({ Kind, Evidence }) => `${Kind} ${Evidence.ID}`), error: terminal.error };
  };
  return { start, folder: join(home, '.local/state/rollcall/cursors') };
}

test.each([1, null])(
  'a subscriber that restarts across a restore gets each end once (cursor in the backup: %s)',
  async (cursor) => {
    const { start } = subscriber();
    await start(0, [opened(1), resolved(2, 1), opened(3)]);
    const restored = [opened(1), gap(2, 'restored'), resolved(101, 1)];
    expect(await start(cursor, restored)).toEqual({ told: ['alert.resolved p3'], error: '' });
    expect((await start(cursor, restored)).told).toEqual([]);
  },
);

test('a subscriber gets an end that was deleted while it was stopped', async () => {
  const { start } = subscriber();
  await start(null, [opened(1), opened(2)], [opened(1), opened(2)]);
  expect((await start(2, [gap(3, 'trimmed')], [opened(2)])).told).toEqual(['alert.resolved p1']);
});

test.each(['--kind alert.*', '--kind alert.opened --kind alert.resolved'])(
  '%s needs no --open',
  async (options) => {
    const { start } = subscriber(options);
    expect((await start(null, [opened(1)], [opened(1)])).told).toEqual(['alert.opened p1']);
    expect((await start(1, [gap(2, 'restored')])).told).toEqual(['alert.resolved p1']);
  },
);

test('an end that another subscriber of the cursor has handled is not repeated after a gap', async () => {
  const { start } = subscriber();
  await start(0, [opened(1), opened(2)]);
  const log = [opened(1), opened(2), resolved(3, 1), gap(4, 'restored')];
  expect((await start(3, log)).told).toEqual(['alert.resolved p2']);
});

test('a damaged file causes a warning, and is replaced', async () => {
  const { start, folder } = subscriber();
  const log = [opened(1), resolved(2, 1)];
  await start(0, log.slice(0, 1));
  for (const file of readdirSync(folder)) writeFileSync(join(folder, file), '{}');
  expect(await start(1, log)).toEqual({
    told: ['alert.resolved p1'],
    error: expect.stringContaining('cannot use'),
  });
  expect(await start(2, log)).toEqual({ told: [], error: '' });
});

test('a gap that begins before the cursor hides neither an end nor a beginning', async () => {
  const { start } = subscriber();
  await start(0, [opened(1)]);
  expect((await start(50, [gap(2, 'trimmed')], [opened(70)])).told).toEqual([
    'alert.resolved p1',
    'alert.opened p70',
  ]);
});

test('a cursor that an operator has set back gets its events again', async () => {
  const { start } = subscriber();
  const log = [opened(1), resolved(2, 1)];
  await start(0, log);
  expect((await start(0, log)).told).toEqual(['alert.opened p1', 'alert.resolved p1']);
});

test('a problem that restored servers list for a new cursor gets another end', async () => {
  const { start } = subscriber();
  await start(0, [opened(1), resolved(2, 1)]);
  const restored = [opened(1), gap(2, 'restored')];
  expect((await start(null, restored, [opened(1)])).told).toEqual(['alert.opened p1']);
  expect((await start(100, [...restored, resolved(101, 1)])).told).toEqual(['alert.resolved p1']);
});

test('a subscriber that is sent back hears of the problems that the restored servers list', async () => {
  const { start } = subscriber();
  await start(0, [opened(1), resolved(150, 1), opened(151)]);
  expect((await start(1, [opened(1), gap(152, 'restored')], [opened(1)])).told).toEqual([
    'alert.resolved p151',
    'alert.opened p1',
  ]);
});
