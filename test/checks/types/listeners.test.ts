import { expect, test } from 'vitest';
import type { Sandbox } from '../../../checks/script/sandbox.ts';
import { listenersCheck } from '../../../checks/types/listeners.ts';
import type { RunningProcess } from '../../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';

interface Host {
  readonly name?: string;
  readonly exclude?: readonly (string | number)[];
  /** Without it, `ss` is not installed. */
  readonly cgroup?: string;
  readonly show?: string;
  readonly conmonPid?: number;
}

/** A sample is the length of the queue, or one letter for each client that waits. */
type Sample = number | string;

/** Returns a function that takes the next sample of one listener, 15 s later. Its limit is 100. */
function watch({
  name = '5432',
  exclude = [],
  cgroup,
  show = 'SubState=running\nMainPID=7',
  conmonPid,
}: Host = {}) {
  let [nowMs, current] = [0, 0 as Sample];
  const waiting = () => (typeof current === 'number' ? current : current.length);
  const ss = () =>
    name.startsWith('/')
      ? `u_str LISTEN ${waiting()} 100 ${name} 42 * 0 <-> ino:7 dev:0/65024 peers:`
      : `tcp   LISTEN ${waiting()} 100 0.0.0.0:${name} 0.0.0.0:* ino:42 sk:1 cgroup:${cgroup} <->`;
  const run = async ({ args }: { args: string[] }) => ({
    ok: cgroup !== undefined,
    result: { exitCode: 0, output: Buffer.from(args[0] === 'ss' ? ss() : show) },
  });
  const type = listenersCheck({
    clock: { nowMs: () => nowMs },
    sandbox: { run } as unknown as Sandbox,
    facts: {
      listeners: async () => [{ name, inode: '42', waiting: waiting(), uid: 0 }],
      waitingClients: async () => new Map([[name, typeof current === 'number' ? [] : [...current]]]),
      processes: async () => (conmonPid ? [{ name: 'conmon', pid: conmonPid } as RunningProcess] : []),
    },
  });
  const spec = define({ listeners: '*', exclude, interval: '15s' }).spec as SpecOf<'listeners'>;
  const memory = new Map();
  return async (sample: Sample, afterMs = 15_000) => {
    nowMs += afterMs;
    current = sample;
    const { items } = await type.run(spec, context({ memory }));
    expect(memory.size, 'nothing is saved').toBe(0);
    return items![0];
  };
}

/** Returns a character for each sample: `.` passes, `!` warns, and `-` keeps the status. */
async function verdicts(samples: readonly Sample[], host?: Host, afterMs?: number): Promise<string> {
  const sample = watch(host);
  let text = '';
  for (const each of samples) {
    const item = await sample(each, afterMs);
    text += item?.status === 'warning' ? '!' : item?.isInconclusive ? '-' : '.';
  }
  return text;
}

const frozen = ['abc', 'abc', 'abc', 'abc', 'abc'];
const nginx = { cgroup: '/system.slice/nginx.service' };
const php = { name: '/run/php/fpm.sock', cgroup: '' };

test.each<[string, Sample[], string, Host?]>([
  ['a frozen program', [...frozen, 'abcd', 0], '----!!.'],
  ['a program that is far behind', ['abcde', 'bcde', 'cde', 'cdef', 'def', 'fghi', 'hij'], '-..-!-.'],
  ['a pool of workers under full load', ['abc', 'def', 'ghi', 'jkl', 'mno', 'pqr'], '------', nginx],
  ['a port for one client at a time', ['ab', 'ab', 'ab', 'ab', 'ab', 'ab'], '......'],
  ['a Unix socket whose queue grows', [1, 2, 3, 4, 4, 3], '..-!!.', php],
  ['a Unix socket with a client every 30 s', [1, 1, 2, 2, 3, 3, 4], '....--!', php],
  ['a busy port whose queue grows by chance', ['abc', 'defg', 'hijkl', 'mnopqr', 'stuvwxy'], '-----'],
  ['a Unix socket whose queue fills at once', [101, 101, 101, 101, 101, 0], '----!.', php],
  ['a Unix socket under steady load', [8, 8, 8, 8, 8, 8], '------', php],
  ['clients that reset their connections', [7, 14, 21, 28], '---!'],
  ['a unit that is starting', frozen, '-----', { ...nginx, show: 'SubState=start\nMainPID=7' }],
  [
    'a port that podman run has published',
    frozen,
    '-----',
    { cgroup: '/user.slice/session-3.scope', conmonPid: 9 },
  ],
  ['a port of a unit that runs a container', frozen, '-----', { ...nginx, conmonPid: 7 }],
  [
    'a service without a main process on a host with Podman',
    frozen,
    '----!',
    { ...nginx, show: 'SubState=running\nMainPID=0', conmonPid: 9 },
  ],
  ['another service on a host with Podman', frozen, '----!', { ...nginx, conmonPid: 9 }],
  ['a socket unit on a host with Podman', frozen, '----!', { cgroup: '/init.scope', conmonPid: 9 }],
  ['an excluded port', frozen, '.....', { exclude: [5432] }],
  ['an excluded unit', frozen, '----.', { ...nginx, exclude: ['nginx'] }],
])('%s', async (_, samples, expected, host) => {
  expect(await verdicts(samples, host)).toBe(expected);
});

test('runs in quick succession are no sign of a growing queue', async () => {
  expect(await verdicts([3, 4, 5, 6, 7, 8], php, 1_000)).toBe('------');
});

test.each<[Host, string]>([
  [{}, 'port 5432'],
  [{ cgroup: '/init.scope' }, 'port 5432'],
  [
    { cgroup: '/system.slice/system-postgresql.slice/postgresql@17-main.service' },
    'port 5432 (postgresql@17-main.service)',
  ],
])('the text names the port, and the unit if ss knows it: %o', async (host, where) => {
  const sample = watch(host);
  await sample('abc');
  expect(await sample('abcd', 130_000)).toMatchObject({
    name: '5432',
    output: `4 connections wait at ${where}. The oldest has waited for at least 2 min`,
  });
});

test('the output with which an item recovers has no number that is soon out of date', async () => {
  const sample = watch(php);
  for (const waiting of [10, 50, 90, 95, 101]) await sample(waiting);
  expect(await sample(80)).toMatchObject({
    status: 'passing',
    output: `Connections are accepted at ${php.name}`,
  });
});
