import { expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import type { NotifyFindings } from '../../../../proto/schema/rpc/notify.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { editCommand, planEdit } from '../../../../server/leader/applied/edit-plan.ts';
import { parseHeartbeat, planHeartbeat } from '../../../../server/leader/applied/heartbeat-plan.ts';
import { planNotify } from '../../../../server/leader/applied/notify-plan.ts';
import {
  appliedBlock,
  parseReceiver,
  planReceiver,
  planReceiverRemoval,
  receiverCommand,
} from '../../../../server/leader/applied/receiver-plan.ts';
import { recordsIn } from '../../../../server/state/fsm/restore-snapshot.ts';
import { viewState } from '../../../../server/state/fsm/snapshot.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { Fleet } from '../../notify/fleet.ts';
import { finish } from './sources.ts';

const chat = { name: 'chat', type: 'slack', url: 'https://example.com/SECRET' };
const ops = { ...chat, name: 'ops' };
const mail = { name: 'mail', type: 'email', server: 'mx', from: 'a@b', to: ['c@d'], username: 'u' };
const noFiles: NotifyFindings = { refused: [], files: [], hasOwnReceivers: false };
const where = { datacenter: 'dc1', isOnPage: true };
const eve = { by: 'eve', token: '' };

class Cluster {
  readonly harness = new FsmHarness();
  answers: Array<[string, NotifyFindings | null]> = [['s1', noFiles]];

  get state() {
    return this.harness.fsm.state;
  }

  get names() {
    return appliedBlock(this.state).receivers?.map(({ name }) => name);
  }

  save(given: { name: string }, seen = this.state.pageReceivers.get(given.name) ?? null) {
    return this.#commit(planReceiver(this.state, parseReceiver(this.state, given), seen, this.answers));
  }

  setHeartbeat(url: string) {
    const heartbeat = url === '' ? undefined : parseHeartbeat(this.state, url);
    return this.#commit(planHeartbeat(this.state, heartbeat, this.answers));
  }

  remove(...names: string[]) {
    return this.#commit(planReceiverRemoval(this.state, names, this.answers));
  }

  apply(block: unknown, prune = false) {
    const plan = planNotify(this.state, JSON.stringify(block), { prune, datacenter: 'dc1' });
    return this.#commit({ ...plan, after: this.state.appliedRevision }, []);
  }

  #commit(plan: ReturnType<typeof planReceiver>, toPage?: string[]) {
    const command = { ...receiverCommand(plan, eve, where), ...(toPage && { toPage }) };
    expect(this.harness.commit(command).error).toBeNull();
    return plan;
  }
}

test('the page adds a receiver beside those of files, and --prune keeps it', () => {
  const cluster = new Cluster();
  cluster.apply({ receivers: [ops], timezone: 'Europe/Berlin' });
  expect(cluster.save(chat).warnings).toEqual([]);
  expect(appliedBlock(cluster.state)).toEqual({ receivers: [ops, chat], timezone: 'Europe/Berlin' });
  expect(cluster.apply({ receivers: [ops], timezone: 'UTC' }).warnings).toEqual([]);
  cluster.apply({ routes: [{ receiver: 'chat' }] }, true);
  expect(appliedBlock(cluster.state)).toEqual({ receivers: [chat], routes: [{ receiver: 'chat' }] });
  expect(cluster.apply({ receivers: [] }, true).warnings).toEqual([
    expect.stringMatching(/still notified: chat/),
  ]);
  expect(() => cluster.apply('files')).toThrow('rollcall remove receiver chat');
});

test('a file takes a receiver over even without a difference, and the page can then not change it', () => {
  const cluster = new Cluster();
  cluster.save(chat);
  const seen = cluster.state.pageReceivers.get('chat')!;
  cluster.save(chat);
  expect(() => cluster.save(chat, seen)).toThrow('was changed by eve');
  expect(cluster.apply({ receivers: [{ ...chat, url: '(hidden)' }] }).changes).toMatchObject([
    { wasFromPage: true },
  ]);
  expect(() => cluster.save(chat, seen)).toThrow('belongs to a file');
  expect(() => cluster.save(chat)).toThrow('name: is already in use');
  cluster.apply({ receivers: [ops] }, true);
  expect(cluster.names).toEqual(['ops']);
});

test.each([
  [{ hasOwnReceivers: true }],
  // For example only a heartbeat.
  [{ files: ['/etc/rollcall.d/notify.yaml'] }],
])('the page adds nothing while any server uses the rules in its files: %j', (findings) => {
  const cluster = new Cluster();
  cluster.answers.push(['s2', { ...noFiles, ...findings }]);
  expect(() => cluster.save(chat)).toThrow(/on s2, .* would switch them off.*rollcall apply FILE/);
  expect(planReceiverRemoval(cluster.state, ['ops'], cluster.answers).warnings[0]).toContain(
    'rollcall reload',
  );
  cluster.apply({ receivers: [ops] });
  cluster.save(chat);
  cluster.remove('ops', 'chat');
  expect(cluster.names).toEqual([]);
});

test.each([
  [{ routes: [{ receiver: 'chat' }] }],
  [{ routes: [{ receiver: 'ops', escalate_after: '1m', escalate_to: 'chat' }] }],
  [{ on_quorum_loss: 'chat' }],
])('a receiver that %j names is not removed', (rules) => {
  const cluster = new Cluster();
  cluster.apply({ receivers: [ops, chat], ...rules });
  expect(() => cluster.remove('chat')).toThrow('names the receiver "chat"');
});

test('a removed receiver leaves the definitions of the page, which keep their limits, but not those of a file', () => {
  const cluster = new Cluster();
  for (const receiver of [chat, ops, { ...chat, name: 'mail' }]) cluster.save(receiver);
  const checks = [{ id: 'web', http: 'https://example.com', interval: '1m' }];
  const shop = { name: 'shop', Receivers: ['!chat', 'ops'], checks };
  const { plan } = finish(planEdit(cluster.state, 'targets', shop, null, 'editor-1'));
  cluster.harness.commit(editCommand(plan, { name: 'shop', revision: 0 }, eve, 'dc1'));
  new Fleet(cluster.harness).applyFiles({ cron_jobs: [{ name: 'job', every: '1h', receivers: 'mail' }] });
  const row = () => cluster.state.applied.targets.get('shop')!;
  cluster.remove('chat');
  expect(JSON.parse(row().source)).toEqual({ ...shop, Receivers: ['ops'] });
  cluster.remove('ops');
  expect(JSON.parse(row().source)).toEqual({ name: 'shop', checks });
  expect(row()).toMatchObject({ isFromPage: true, isRestricted: true, creator: 'editor-1' });
  expect(() => cluster.remove('mail')).toThrow('"job" in an applied file names the receiver "mail"');
});

test('a new receiver that one server refuses gets a warning', () => {
  const cluster = new Cluster();
  cluster.apply({ receivers: [ops], routes: [{ receiver: 'ops' }] });
  cluster.answers.push(['s2', { ...noFiles, refused: [['the receiver chat', 'no right']] }]);
  expect(cluster.save(chat).warnings).toEqual(['on s2, the receiver chat cannot be used, because no right']);
});

test('without its last receiver, the cluster is as before the first', () => {
  const cluster = new Cluster();
  cluster.save(chat);
  expect(cluster.remove('chat').warnings).toEqual([expect.stringContaining('nobody is notified')]);
  expect(cluster.state).toMatchObject({ appliedNotify: '', pageReceivers: new Map() });
});

test.each([
  [{ ...mail, password: '(hidden)', server: 'evil.example' }, 'password: needs its secret again'],
  [{ ...mail, password: '(hidden)', tls: 'off' }, 'password: needs its secret again'],
  [{ ...mail, password: '(hidden)', name: 'copy' }, 'password: (hidden) keeps a stored secret'],
  [{ ...mail, password: 'x', to: ['nobody'] }, 'to.0: must be an address'],
  [{ name: 'run', type: 'exec', args: ['true'] }, 'type: a receiver that runs a program'],
  [{ ...chat, type: 'discord' }, 'use `slack`, and append /slack to the URL'],
])('%j is refused at its field', (given, message) => {
  const cluster = new Cluster();
  cluster.save({ ...mail, password: 'SECRET' } as typeof mail);
  expect(() => parseReceiver(cluster.state, given)).toThrow(message);
});

test('a restore brings back the receivers with their owners, and outdates open forms', () => {
  const cluster = new Cluster();
  cluster.save(chat);
  const seen = cluster.state.pageReceivers.get('chat')!;
  const records = encode(recordsIn(1, encode(viewState(cluster.state).records), commandLevels.supported));
  cluster.apply({ receivers: [chat] });
  cluster.save(ops);
  cluster.harness.commit({ kind: 'restore.begin', id: 'r' });
  cluster.harness.commit({ kind: 'restore.piece', id: 'r', number: 1, records });
  cluster.harness.commit({ kind: 'restore.finish', id: 'r', pieces: 1 });
  expect([cluster.names, [...cluster.state.pageReceivers.keys()]]).toEqual([['chat'], ['chat']]);
  expect(() => cluster.save(chat, seen)).toThrow('in the meantime');
});

test('the heartbeat of the page is secret, survives --prune, and can be taken over by a file', () => {
  const cluster = new Cluster();
  const heartbeat = { url: chat.url };
  expect(JSON.stringify(cluster.setHeartbeat(chat.url).changes)).not.toContain('SECRET');
  expect(parseHeartbeat(cluster.state, '(hidden)')).toEqual(heartbeat);
  expect(() => cluster.apply('files')).toThrow('would stop the heartbeat');
  cluster.apply({ receivers: [ops] }, true);
  expect(appliedBlock(cluster.state)).toEqual({ receivers: [ops], heartbeat });
  expect(cluster.apply({ heartbeat }).warnings).toEqual([expect.stringContaining('takes over')]);
  expect(() => cluster.setHeartbeat('')).toThrow('belongs to a file');
  cluster.apply({ receivers: [ops] }, true);
  expect(appliedBlock(cluster.state)).toEqual({ receivers: [ops] });
});

test('without its heartbeat and its last receiver, the page leaves no applied rules', () => {
  const cluster = new Cluster();
  cluster.save(chat);
  cluster.setHeartbeat(chat.url);
  cluster.remove('chat');
  expect(appliedBlock(cluster.state).heartbeat).toBeDefined();
  cluster.setHeartbeat('');
  expect(cluster.state).toMatchObject({ appliedNotify: '', pageReceivers: new Map() });
});

test('the page sets no heartbeat that is invalid, that a server refuses, or that switches files off', () => {
  const cluster = new Cluster();
  expect(() => cluster.setHeartbeat('example.com')).toThrow('url: ');
  cluster.answers[1] = ['s2', { ...noFiles, refused: [['the heartbeat', 'it needs a right']] }];
  expect(() => cluster.setHeartbeat(chat.url)).toThrow('s2 cannot use this heartbeat');
  cluster.answers[1] = ['s2', { ...noFiles, hasOwnReceivers: true }];
  expect(() => cluster.setHeartbeat(chat.url)).toThrow('would switch them off');
});

test.each([
  ['https://a.example/ui', 'https://a.example'],
  ['https://a.example/mon/ui/hosts?q=web', 'https://a.example/mon'],
  ['https://a.example/uis/', 'https://a.example/uis'],
  ['http://ui/', 'http://ui'],
])('the page_url %s of a file stands for %s', (page_url, expected) => {
  expect(notifyConfigOf({ page_url }).pageUrl).toBe(expected);
});
