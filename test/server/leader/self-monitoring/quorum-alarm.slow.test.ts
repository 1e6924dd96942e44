import { expect, test } from 'vitest';
import { startSystem } from './system.ts';

test('an idle cluster sends heartbeats and writes nothing to Raft', async () => {
  const { leader, wait, told, hasHeartbeat } = await startSystem();
  await wait(70);
  const index = leader.api!.raftStatus()!.last_log_index;
  expect(await hasHeartbeat()).toBe(true);
  expect(leader.api!.raftStatus()!.last_log_index).toBe(index);
  expect(told()).toEqual([]);
});

test('dropped large packets raise the alarm and stop the heartbeat while the log is idle', async () => {
  const { system, wait, received, told, hasHeartbeat } = await startSystem();
  const repair = system.cut(system.servers, system.servers, { bytesMax: 1_400 });
  await wait(30);
  expect(await hasHeartbeat()).toBe(false);
  expect(new Set(told())).toEqual(new Set(['quorum_lost']));
  expect(new Set(received().map(({ key }) => key)).size).toBe(1);
  repair();
  expect(await hasHeartbeat()).toBe(true);
  expect(told().at(-1)).toBe('quorum_back');
});

test('disks that hang on a majority raise one alarm each time, with a new key', async () => {
  const { followers, wait, told, received, hasHeartbeat } = await startSystem();
  for (let round = 0; round < 2; round++) {
    for (const { host } of followers) host.disk.hang();
    await wait(40);
    expect(await hasHeartbeat()).toBe(false);
    for (const { host } of followers) host.disk.release();
    await wait(30);
  }
  expect(told()).toEqual(['quorum_lost', 'quorum_back', 'quorum_lost', 'quorum_back']);
  expect(new Set(received().map(({ key }) => key)).size).toBe(4);
});

test('a leader whose disk hangs is replaced, and failures are notified', async () => {
  const { leader, wait, told, setShop } = await startSystem();
  leader.host.disk.hang();
  setShop(false);
  await wait(130);
  expect(leader.isLeader).toBe(false);
  expect(told()).toEqual(['firing shop', 'firing _server_voter']);
});

test('the last server in turn sends the alarm when only it reaches the receiver', async () => {
  const { system, wait, told } = await startSystem();
  const byId = system.servers.toSorted((a, b) => (a.api!.facts.nodeId < b.api!.facts.nodeId ? -1 : 1));
  system.receivers.block(byId.slice(0, 2));
  for (const { host } of system.servers) host.disk.hang();
  await wait(120);
  expect(told()).toEqual(['quorum_lost']);
});

test('a follower that only lacks its connection to the leader raises no alarm', async () => {
  const { system, leader, followers, wait, told } = await startSystem();
  system.cut([leader], [followers[0]!], { traffic: ['rpc'] });
  await wait(120);
  expect(told()).toEqual(['firing _server_voter']);
});

test.each([1, 3])(
  'when the disks of all %i servers are full, the alarm has the reason and the heartbeat stops',
  async (count) => {
    const { system, wait, received, setShop, hasHeartbeat } = await startSystem(count);
    // This delays the exit, during which the alarm must not end.
    system.receivers.block(system.servers, ['unsteady']);
    for (const { host } of system.servers) host.disk.isFull = true;
    setShop(false);
    await wait(15);
    expect(await hasHeartbeat()).toBe(false);
    await wait(40);
    expect(received()[0]).toMatchObject({ kind: 'quorum_lost', text: expect.stringMatching(/full|ENOSPC/) });
    expect(received().length).toBeLessThanOrEqual(count);
    for (const { host } of system.servers) host.disk.isFull = false;
    await wait(40);
    expect(received().findLast(({ incident }) => incident === received()[0]!.incident)!.kind).toBe(
      'quorum_back',
    );
  },
);

test('a restarted server ends its alarm when it learns of progress only from another follower', async () => {
  const { system, leader, followers, wait, told } = await startSystem();
  const [server, other] = followers;
  system.cut([server!], [leader], { traffic: ['rpc'] });
  const repair = system.cut([server!], [other!], { traffic: ['rpc'] });
  await wait(100);
  server!.end('kill');
  server!.start();
  await wait(5);
  repair();
  await wait(60);
  expect(told().filter((text) => text.startsWith('quorum'))).toEqual(['quorum_lost', 'quorum_back']);
});

test('a server that returns alone after all have ended raises the alarm, and ends it when the others return', async () => {
  const { system, leader, followers, wait, told, received } = await startSystem();
  for (const server of system.servers) server.end('kill');
  leader.start();
  await wait(90);
  expect(told()).toEqual(['quorum_lost']);
  expect(received()[0]!.text).toContain('cannot reach enough other servers for a quorum. Start them.');
  for (const server of followers) server.start();
  await wait(60);
  expect(told().filter((text) => text.startsWith('quorum'))).toEqual(['quorum_lost', 'quorum_back']);
});

test.each([1, 3])(
  'a pause of all hosts for an hour is reported as their absence, and raises no alarm with %i servers',
  async (count) => {
    const { system, wait, told, hasHeartbeat } = await startSystem(count);
    for (const host of system.hosts) host.pause();
    await wait(3_600);
    for (const host of system.hosts) host.resume();
    expect(await hasHeartbeat()).toBe(true);
    expect(new Set(told())).toEqual(new Set(['firing', 'resolved']));
  },
);

test('a rolling restart that always hits the leader raises no alarm', async () => {
  const { system, wait, told } = await startSystem(5);
  for (const _ of system.servers) {
    const leader = system.leader!;
    leader.stop();
    await wait(5);
    leader.start();
    await wait(4.9);
  }
  await wait(60);
  expect(told()).toEqual([]);
});
