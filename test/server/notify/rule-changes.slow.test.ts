/** The notifier in virtual time, in which each step of its work takes time. */
import { expect, test, vi } from 'vitest';
import type { Clock } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import { commandLevels } from '../../../proto/version.ts';
import { NotifyTask } from '../../../server/notify/leader-task.ts';
import type { CommandBody } from '../../../server/state/fsm/command.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { FsmHarness, membershipOf } from '../fsm-harness.ts';
import { acknowledge, setCheck, silenceNodes } from './commands.ts';
import { TestReceivers, webhook } from './receivers.ts';

const rules = (path: number | string, name = 'ops'): NotifySettings => ({
  receivers: [{ ...webhook(name), url: `https://example.com/${path}` }],
});

class Leader {
  readonly clock = new VirtualClock();
  readonly fsm = new FsmHarness(commandLevels.supported);
  readonly receivers = new TestReceivers(rules('first'));
  readonly task: NotifyTask;
  /** How long each step of the notifier takes, and each of its writes. */
  stepMs = 1;
  steppedMs = 0;
  writes = 0;

  constructor() {
    const clock: Clock = {
      nowMs: () => this.clock.nowMs(),
      wallMs: () => this.clock.wallMs() + this.steppedMs,
      after: (delayMs, run) => this.clock.after(Math.max(delayMs, this.stepMs), run),
    };
    const ports = {
      clock,
      random: { unit: () => 0.5 },
      logger: { warn() {}, error: (text: string) => expect.fail(text) } as never,
      events: { logId: 'log-1', onAppend: this.fsm.onChange },
      state: () => this.fsm.fsm.state,
      clusterMs: () => Math.floor(clock.nowMs()),
      propose: async (body: CommandBody) => {
        await sleep(clock, 1);
        this.writes += 1;
        this.write(body);
      },
    };
    this.task = new NotifyTask(ports, this.receivers);
    this.task.start(new AbortController().signal, this.receivers);
  }

  write(body: CommandBody): void {
    this.fsm.clusterMs = Math.floor(this.clock.nowMs()) - 1_000;
    this.fsm.wallMs = Math.floor(this.clock.wallMs()) + this.steppedMs - 1_000;
    this.fsm.commit(body);
  }

  configure(settings: NotifySettings): void {
    this.receivers.configure(settings);
    this.task.reload();
  }

  answerAfter(delayMs: number): void {
    this.receivers.answer = async () => {
      await sleep(this.clock, delayMs);
      return { kind: 'delivered', detail: 'HTTP 200' };
    };
  }

  /** Calls `change` five times a second. */
  async stream(seconds: number, change: (leader: Leader, n: number) => void): Promise<void> {
    for (let n = 0; n < 5 * seconds; n++) {
      change(this, n);
      await this.clock.settleFor(200);
    }
  }
}

async function withOpenProblems(count: number): Promise<Leader> {
  const leader = new Leader();
  for (let n = 0; n < count; n++) leader.write(setCheck(`host-${n}`, 'critical'));
  await leader.clock.settleFor(180_000);
  leader.receivers.take();
  // A pass over all problems now outlasts several changes of a stream.
  leader.stepMs = 75_000 / count;
  return leader;
}

const changeUrl = (leader: Leader, n: number) => leader.configure(rules(n));
const streams: Array<[string, problems: number, (leader: Leader, n: number) => void]> = [
  ['changes of a URL', 3_000, changeUrl],
  ['renamings', 1_000, (leader, n) => leader.configure(rules('first', `ops-${n}`))],
  ['reloads', 1_000, (leader) => leader.configure(rules('first'))],
  [
    'silences',
    1_000,
    (leader, n) => leader.write(n % 2 ? { kind: 'silence.remove', id: 'host-*' } : silenceNodes('host-*')),
  ],
  ['acknowledgements', 1_000, (leader, n) => leader.write(acknowledge({ node: `host-${n}`, check: 'up' }))],
  [
    'changes of a check',
    1_000,
    (leader, n) => leader.write(setCheck('flaky', n % 2 ? 'warning' : 'passing')),
  ],
  [
    'steps of the clock',
    1_000,
    (leader) => {
      leader.steppedMs += 5_000;
      leader.write({ kind: 'clock.step', stepMs: 5_000 });
    },
  ],
];

test.for(streams)('during a stream of %s, a failure is notified', async ([, problems, change]) => {
  const leader = await withOpenProblems(problems);
  leader.answerAfter(700);
  await leader.stream(11, (_, n) => {
    change(leader, n);
    if (n === 5) leader.write(setCheck('shop', 'critical'));
  });
  const { length } = leader.receivers.take().filter((text) => / firing \d+:.* shop\/up/.test(text));
  // Each new URL may get the failure.
  expect(change === changeUrl ? Math.min(length, 1) : length).toBe(1);
  expect(leader.task.stalledMs).toBeLessThan(10_000);
});

test.for<[string, (leader: Leader, n: number) => void]>([
  [
    'its password',
    (leader, n) =>
      leader.configure({ receivers: [{ ...webhook('ops'), url: `https://ann:${n}@example.com/first` }] }),
  ],
  ['its name', (leader, n) => leader.configure(rules('first', `ops-${n}`))],
  [
    'another rule',
    (leader, n) => leader.configure({ ...rules('first'), page_url: `https://example.com/${n}` }),
  ],
])('a request in flight is neither repeated nor overtaken when %s changes', async ([, change]) => {
  const leader = new Leader();
  leader.answerAfter(8_000);
  leader.write(setCheck('shop', 'critical'));
  await leader.clock.settleFor(4_000);
  leader.write(setCheck('shop', 'passing'));
  await leader.stream(5, change);
  expect(leader.receivers.received.map(({ kind }) => kind)).toEqual(['firing']);
  await leader.stream(30, change);
  expect(leader.receivers.received.map(({ kind }) => kind)).toEqual(['firing', 'resolved']);
});

test('a failure that is in flight when the URL changes is sent to the new one too, once', async () => {
  const leader = new Leader();
  leader.answerAfter(8_000);
  leader.write(setCheck('shop', 'critical'));
  await leader.clock.settleFor(4_000);
  expect(leader.receivers.take()).toEqual(['ops firing 1: shop/up']);
  leader.configure(rules('other'));
  await leader.clock.settleFor(60_000);
  leader.configure({ ...rules('other'), page_url: 'https://example.com' });
  await leader.clock.settleFor(60_000);
  expect(leader.receivers.take()).toEqual(['ops firing 1: shop/up']);
});

test('a receiver that is removed from the files of several servers is deleted without a further change', async () => {
  const leader = new Leader();
  leader.fsm.commitMembership(membershipOf(['id-s1', 'id-s2', 'id-s3']));
  leader.write(setCheck('shop', 'critical'));
  await leader.clock.settleFor(10_000);
  leader.configure(rules('other', 'new'));
  await leader.clock.settleFor(40_000);
  const { receivers, incidents } = leader.fsm.fsm.state.notify;
  expect([...receivers.keys()]).toEqual(['new']);
  expect([...incidents.values()].map(({ receiver }) => receiver).sort()).toEqual(['(events)', 'new']);
});

test('a slow receiver whose URL keeps changing gets through its queue, and the last URL gets the failure', async () => {
  const leader = new Leader();
  leader.answerAfter(2_000);
  leader.write(setCheck('shop', 'critical'));
  await leader.stream(15, changeUrl);
  expect(leader.receivers.take()).toEqual(['ops firing 1: shop/up', 'ops firing 1: shop/up']);
  expect(leader.task.mayHaveWaiting('ops')).toBe(false);
  await leader.clock.settleFor(10_000);
  expect(leader.receivers.take()).toEqual([expect.stringMatching(/^ops firing \d: shop\/up$/)]);
});

test('a pause that a receiver has asked for ends only with a change of that receiver', async () => {
  const leader = new Leader();
  leader.receivers.answer = () => ({ kind: 'retry', reason: 'HTTP 429', afterMs: 60_000 });
  leader.write(setCheck('shop', 'critical'));
  await leader.stream(20, (_, n) =>
    leader.configure({ ...rules('first'), page_url: `https://example.com/${n}` }),
  );
  expect(leader.receivers.received).toHaveLength(1);
  leader.configure(rules('other'));
  await leader.clock.settleFor(100);
  expect(leader.receivers.received).toHaveLength(2);
});

test('a notifier that is busy but finishes no pass counts as stalled, also across changes of the rules', async () => {
  const leader = await withOpenProblems(1_000);
  leader.stepMs = 8_000;
  for (const n of [1, 2]) {
    changeUrl(leader, n);
    await leader.clock.settleFor(23_000);
  }
  expect(leader.task.stalledMs).toBeGreaterThanOrEqual(45_000);
  leader.stepMs = 1;
  await leader.clock.settleFor(20_000);
  expect(leader.task.stalledMs).toBeLessThan(2_000);
});

test('open problems cause no work during unrelated writes and unchanged reloads, also in a new outage', async () => {
  const leader = new Leader();
  const idle = { name: 'idle', type: 'webhook', url: 'https://example.com/idle', default: false } as const;
  const settings = () => ({
    receivers: [{ ...webhook('ops'), default: true }, idle],
    routes: [{ receiver: 'idle', match: { node: 'other-*' } }],
  });
  leader.configure(settings());
  const members = Array.from({ length: 50 }, (_, n) => `host-${n}`);
  for (const node of members) leader.write(setCheck(node, 'critical'));
  const outage = { scope: 'datacenter dc1', total: 50, failing: 50, members, withinMs: 60_000 } as const;
  leader.write({ kind: 'outage.begin', ...outage });
  await leader.clock.settleFor(15_000);
  expect(leader.receivers.received.map(({ kind }) => kind)).toEqual(['outage']);
  const { writes } = leader;
  const reads = vi.spyOn(leader.fsm.fsm.state.catalog, 'node');
  await leader.stream(20, () => {
    leader.write({ kind: 'silence.remove', id: 'none' });
    leader.configure(settings());
  });
  expect([reads.mock.calls.length, leader.writes]).toEqual([0, writes]);
});
