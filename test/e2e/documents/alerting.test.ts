/**
 * Follows the tutorial and the guides about notifications, events and uptime. The tests share one cluster,
 * and run in order.
 */
import { afterAll, expect, test } from 'vitest';
import { type EnrolledWalkthrough, GuideCluster } from '../../docs/enrolled-walkthrough.ts';
import { serveForFile } from '../../http/serve.ts';
import { describeWithPeers } from '../../peers.ts';
import { freePort } from '../../ports.ts';

/** Stands in for ntfy, which receives all messages at its root, Slack and the service behind the heartbeat. */
const {
  url: outsideUrl,
  requests,
  bodies,
} = await serveForFile(({ url }) => ({ body: url === '/' ? { event: 'message' } : 'ok' }));
const expectRequest = (pattern: RegExp) =>
  expect
    .poll(() => requests.map(({ url, body }) => `${url} ${body}`), { timeout: 90_000 })
    .toContainEqual(expect.stringMatching(pattern));

describeWithPeers('guides to notifications, events and uptime', ['curl'], () => {
  const cluster = new GuideCluster();
  let server: EnrolledWalkthrough;
  let client: EnrolledWalkthrough;

  // Not `beforeAll`, in which `expect.poll` is not available.
  test('a server and a client agent are set up', async () => {
    const thisMonth = new Date().toLocaleDateString('sv', { timeZone: 'Europe/Berlin' }).slice(0, 7);
    const forBoth = { 8080: await freePort(), '2026-11': thisMonth };
    server = await cluster.init('server-1', {
      ...forBoth,
      'https://ntfy.sh': outsideUrl,
      'https://hooks.slack.com': outsideUrl,
      'https://hc-ping.com': `${outsideUrl}/heartbeat`,
      'db-': 'web-',
      'remove ID': `remove "$(sudo rollcall silence list | awk 'NR == 2 { print $1 }')"`,
    });
    client = await cluster.enroll('web-1', 'client', { ...forBoth, 'db-': 'web-' });
  });

  afterAll(() => cluster.stop());

  /**
   * Replaces the configuration of the shop on the client, and waits until the servers know the status of its
   * check.
   */
  async function setShop(status: 'passing' | 'critical'): Promise<void> {
    const check = '{id: cart, file_age: /etc/shop, critical: 24h, interval: 1s, start_period: 0s}';
    const file = client.localized('/etc/rollcall.d/shop.yaml');
    client.save(file, client.localized(`services: [{name: shop, check: ${check}}]`));
    await client.run(`${status === 'passing' ? 'touch' : 'rm -f'} /etc/shop; sudo rollcall reload`);
    await expect
      .poll(() => server.host.runInProcess('checks', 'shop'))
      .toMatch(new RegExp(`${status} +web-1 +shop +cart`));
  }

  test('the tutorial sends an alert, its acknowledgement and the recovery to the phone', async () => {
    await server.follow('docs/tutorials/first-alert.md');
    const titles = bodies().map((body) => JSON.parse(body).title);
    expect(titles).toEqual([
      expect.stringContaining('Test message from rollcall'),
      expect.stringMatching(/^first-alert on server-1 is critical: File /),
      expect.stringMatching(/^first-alert on server-1 is critical: .* \(acknowledged by ada\)$/),
      expect.stringContaining('first-alert on server-1 has recovered'),
    ]);
  });

  test('a failure reaches Slack', async () => {
    await server.follow('docs/how-to/set-up-notifications.md#send-notifications');
    await setShop('passing');
    await setShop('critical');
    await expectRequest(/^\/services\/T0000\/B0000\/XXXX .*shop on web-1 is down/);
  });

  test('the doctor finds the heartbeat in the configuration', async () => {
    await server.follow('docs/how-to/set-up-notifications.md#monitor-rollcall-itself');
  });

  test('a subscriber reads the open problem', async () => {
    await server.follow('docs/how-to/subscribe-to-failures.md#read-events-from-your-own-program');
  });

  test('the commands that explain a missing notification work', async () => {
    await server.follow('docs/how-to/why-was-i-not-paged.md');
  });

  test('the report shows the incident, also on a client agent', async () => {
    await setShop('passing');
    await client.follow('docs/how-to/show-uptime-and-metrics.md#report-the-uptime-of-a-month');
  });

  test('silences work on a server, and maintenance mode on a client agent', async () => {
    const guide = 'docs/how-to/silence-notifications.md';
    for (const heading of ['Add a silence', 'End a silence early', 'Repeat a silence every week'])
      await server.follow(guide, heading);
    expect(await server.host.run('silence', 'list')).toMatch(/^0 Id .*\n.* weekly backup$/);
    await server.follow(guide, 'Plan maintenance');
    await client.follow(guide, 'Silence the host that you work on');
    const [{ ID }] = JSON.parse(
      /\[.*\]/s.exec(await client.host.run('silence', 'list', '--format', 'json'))![0],
    );
    expect(await client.host.run('silence', 'remove', ID)).toMatch(/^0 Removed/);
    const silenceAll = ['silence', 'add', '--node=*', '--for=1h', '--reason=work'];
    expect(await client.host.run(...silenceAll)).toContain('token create --on-call');
    await client.follow(guide, 'Put a host into maintenance mode');
  });

  test('a colleague acknowledges a problem with her token, and releases it', async () => {
    const guide = 'docs/how-to/put-a-colleague-on-call.md';
    for (const heading of [
      '2. Create her token',
      '3. Send the alerts to her phone',
      '4. Practice with a problem',
    ])
      await server.follow(guide, heading);
    await expectRequest(/ADAS-TOPIC.*practice.*acknowledged by Ada/);
    for (const options of ['--enable --for 30m', '--disable'])
      await server.run(`rollcall maint ${options} --node web-1 --token-file ada.token`);
    await server.follow(guide, '5. Release the problem');
  });

  test('the routes select the receivers that the guide shows', async () => {
    const guide = 'docs/how-to/set-up-notifications.md#send-each-team-its-own-problems';
    const receivers = ['shop-chat', 'pagerduty'].map(
      (name) => `{name: ${name}, type: webhook, url: "${outsideUrl}/${name}", default: false}`,
    );
    server.save('receivers.yaml', `notify: {receivers: [${receivers.join(', ')}]}`);
    await server.run('sudo rollcall apply receivers.yaml');
    // The routes of the guide do not name these receivers of the earlier guides.
    await server.run('sudo rollcall remove receiver ada phone');
    await client.follow(guide, '1. Label the checks');
    await server.follow(guide, '2. Write the routes');
    await server.follow(guide, 'Check that it works');
  });

  test('the leader sends the heartbeat', async () => {
    await expectRequest(/^\/heartbeat\/XXXX /);
  });
});
