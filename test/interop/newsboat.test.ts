/** Debian's Newsboat subscribes to the feed of a real agent. The tests build on each other. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, expect, test, vi } from 'vitest';
import { type EnrolledHost, EnrolledHosts } from '../e2e/enrolled-hosts.ts';
import { describeWithPeers } from '../peers.ts';
import { freePort } from '../ports.ts';

const patiently = { timeout: 60_000, interval: 500 };

describeWithPeers('Newsboat', ['newsboat', 'python3'], () => {
  const hosts = new EnrolledHosts();
  let server: EnrolledHost;
  let told = 0;

  /** Fetches the feed, and returns the titles of all articles that Newsboat has ever shown as new, oldest first. */
  async function articles(): Promise<string[]> {
    const [urls, cache] = [join(server.home, 'urls'), join(server.home, 'cache.db')];
    const env = { HOME: server.home, LC_ALL: 'C.UTF-8' };
    await execa('newsboat', ['-u', urls, '-c', cache, '-x', 'reload'], { env });
    const query = `import sqlite3, sys
for row in sqlite3.connect(sys.argv[1]).execute('select title from rss_item order by pubDate'): print(row[0])`;
    return (await execa('python3', ['-c', query, cache], { lines: true })).stdout;
  }

  async function expectNew(...titles: string[]): Promise<void> {
    await expect.poll(async () => (await articles()).slice(told), patiently).toEqual(titles);
    told += titles.length;
  }

  async function send(method: string, path: string, body?: object) {
    const headers = { 'X-Consul-Token': server.read('etc/operator.token') };
    const url = `http://127.0.0.1:${server.ports.http}/v1/${path}`;
    const response = await fetch(url, { method, headers, ...(body && { body: JSON.stringify(body) }) });
    expect(response.status).toBe(200);
    return response.text();
  }
  const plan = (id: string, times: object) =>
    send('PUT', `silences/${id}`, {
      Node: 's1',
      Maintenance: true,
      By: 'ann',
      Reason: 'x',
      Announcement: 'Back soon',
      ...times,
    });
  const inSeconds = (seconds: number) => new Date(Date.now() + seconds * 1_000).toISOString();

  afterAll(() => hosts.stop());

  test('a server has a status page', async () => {
    server = await hosts.add('s1');
    const port = await freePort();
    await server.runInProcess('init', ...server.flags);
    const page = 'status_page: {groups: [{name: Web, services: [{node: s1, name: Shop}]}]}';
    writeFileSync(join(server.home, 'etc/port.yaml'), `ports: {status_page: ${port}}`);
    writeFileSync(join(server.home, 'page.yaml'), page);
    writeFileSync(join(server.home, 'urls'), `http://127.0.0.1:${port}/feed.atom\n`);
    server.start();
    await expect.poll(() => server.runInProcess('checks', 's1'), patiently).toMatch(/^0 .*passing/s);
    expect(await server.runInProcess('apply', join(server.home, 'page.yaml'))).toMatch(/^0 /);
  });

  test('a subscriber hears that an incident began, was updated and is resolved', async () => {
    const id = JSON.parse(await send('POST', 'status/notices', { Title: 'Orders fail' }));
    await expectNew('Ongoing: Orders fail');
    await send('PUT', `status/notices/${id}?cas=1`, {
      Title: 'Orders fail',
      Text: 'We have found the cause.',
    });
    await expectNew('Ongoing (updated): Orders fail');
    await send('PUT', `status/notices/${id}?cas=2`, { Title: 'Orders fail', End: 'now' });
    await expectNew('Resolved: Orders fail');
  });

  test('a subscriber hears that work is planned, begins and is completed', async () => {
    await plan('a', { Start: inSeconds(3_600), For: '1h' });
    await expectNew('Planned: Maintenance of Shop');
    await plan('a', { For: '1h' });
    await expectNew('Ongoing: Maintenance of Shop');
    await send('DELETE', 'silences/a');
    await expectNew('Completed: Maintenance of Shop');
  });

  test('a restart repeats nothing, and work that is cancelled after the restart is told', async () => {
    await plan('b', { Start: inSeconds(3_600), For: '1h' });
    await expectNew('Planned: Maintenance of Shop');
    const feed = () => fetch(server.read('urls')).then((response) => response.text());
    const before = await feed();
    await server.agent!.stop();
    server.start();
    // The first answer comes before the server has applied its Raft log.
    expect((await vi.waitFor(feed, { ...patiently, interval: 20 })).match(/<entry>.*/s)?.[0]).toBe(
      before.match(/<entry>.*/s)![0],
    );
    await expect.poll(() => server.runInProcess('silence', 'remove', 'b'), patiently).toMatch(/^0 /);
    await expectNew('Cancelled: Maintenance of Shop');
  });

  test('weekly work that has ended by itself is completed, beside the next time', async () => {
    const now = new Date();
    const Cron = `${now.getUTCMinutes()} ${now.getUTCHours()} * * ${now.getUTCDay()}`;
    await plan('c', { Cron, Start: inSeconds(-120), For: `${now.getUTCSeconds() + 10}s` });
    await expect.poll(articles, patiently).toSatisfy((all: string[]) => {
      const added = all.slice(told).filter((title) => !title.startsWith('Ongoing'));
      return added.sort().join() === 'Completed: Maintenance of Shop,Planned: Maintenance of Shop';
    });
  });
});
