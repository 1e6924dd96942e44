import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { convertKuma } from '../../../../agent/config/kuma/convert.ts';
import { type Kuma, kumaSchema } from '../../../../agent/config/kuma/schema.ts';
import { unroutedSeverity, unroutedText } from '../../../../proto/schema/notify/audience.ts';
import type { Severity } from '../../../../proto/schema/notify/config.ts';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import { reportNotifyMistakes } from '../../../../proto/schema/notify/mistakes.ts';
import { notifySchema } from '../../../../proto/schema/notify/settings.ts';
import { leavesNoGap } from '../../../../proto/time/cron.ts';
import { recipientsOf } from '../../../../server/notify/decide/routing/routing.ts';

type Tables = { [Name in keyof Kuma]?: Array<Partial<Kuma[Name][number]>> };

const newMonitor = {
  name: 'Shop',
  type: 'http',
  url: 'https://shop.example/',
  active: 1,
  interval: 60,
  maxredirects: 10,
  accepted_statuscodes_json: '["200-299"]',
};

/** The rows of each table get the ids 1, 2 and so on. */
function convert({ monitor = [{}], ...others }: Tables) {
  const tables = Object.entries({ monitor: monitor.map((row) => ({ ...newMonitor, ...row })), ...others });
  const withIds = tables.map(([name, rows]) => [name, rows.map((row, index) => ({ id: index + 1, ...row }))]);
  const host = { name: 'nas', timezone: 'Europe/Lisbon', nowWallMs: Date.parse('2027-07-01T12:00Z') };
  const { text, summary } = convertKuma(kumaSchema.parse(Object.fromEntries(withIds)), host);
  return { text, file: parse(text), summary: summary.join('\n') };
}

const notification = (
  name: string,
  config: object = { type: 'slack', slackwebhookURL: 'https://chat.example/x' },
) => ({
  name,
  config: JSON.stringify(config),
});
const links = (...pairs: Array<[number, number]>) =>
  pairs.map(([monitor_id, notification_id]) => ({ monitor_id, notification_id }));

describe('monitors', () => {
  test('a monitor keeps its title, tags and retries', () => {
    const { file } = convert({
      monitor: [{ name: 'Büro (EU)', maxretries: 2, retry_interval: 20, timeout: 2.4 }],
      tag: [{ name: 'Team' }, { name: '24/7' }, { name: 'datacenter' }, { name: 'Сайт' }],
      monitor_tag: [1, 1, 2, 3, 4].map((tag_id, at) => ({
        monitor_id: 1,
        tag_id,
        value: ['dev', 'ops', '', 'fra', ''][at]!,
      })),
    });
    expect(file.targets).toMatchObject([
      {
        name: 'buro-eu',
        title: 'Büro (EU)',
        labels: { team: 'dev ops', tag_24_7: 'true', tag_datacenter: 'fra', tag_4: 'Сайт' },
        checks: [{ interval: '1m', timeout: '2.4s', failures_before_critical: 3, retry_interval: '20s' }],
      },
    ]);
  });

  test('a monitor keeps its cache buster', () => {
    const { file } = convert({ monitor: [{ cache_bust: 1 }, { cache_bust: 0 }] });
    expect([0, 1].map((at) => file.targets[at].checks[0].cache_bust)).toEqual([true, undefined]);
  });

  test('names are unique, and leave the names of hosts free', () => {
    const { file } = convert({
      monitor: [
        {},
        { name: 'shop' },
        { name: 'Сайт' },
        { name: 'NAS' },
        { name: 'web-1', type: 'ping', hostname: 'web-1' },
      ],
    });
    expect(file.targets).toMatchObject(
      ['shop', 'shop-2', 'monitor-3', 'nas-2', 'web-1-ping'].map((name) => ({ name })),
    );
  });

  test('the operator > becomes the key above', () => {
    const [target] = convert({
      monitor: [{ type: 'json-query', json_path: 'a', json_path_operator: '>', expected_value: '0' }],
    }).file.targets;
    const { checks } = target;
    expect(checks[0].assert.json).toEqual({ '$.a': { above: 0 } });
  });

  test.each([
    ['"status": "UP"', true],
    ['K\\u00f6ln', true],
    ['"status":"all good"', false],
    ['Köln', false],
  ])('the keyword %s is listed as one that Kuma never finds in JSON: %s', (keyword, isListed) => {
    const { summary } = convert({ monitor: [{ type: 'keyword', keyword }] });
    expect(summary.includes('"Shop" (shop): Kuma never finds this keyword')).toBe(isListed);
  });

  test.each([
    ['JSON query returned the array ["up","up"], but a primitive value is required', true],
    ['The post-JSON query evaluated response from the server is of type object', true],
    ['Empty or undefined response', false],
  ])('a query that is down with "%s" is listed as one that can pass: %s', (error, isListed) => {
    const { summary } = convert({
      monitor: [{ type: 'json-query', json_path: 'items.state', expected_value: 'up' }],
      heartbeat: [{ monitor_id: 1, msg: `Error evaluating JSON query: ${error}.` }],
    });
    expect(summary.includes('"Shop" (shop): It is down in Kuma')).toBe(isListed);
  });

  test('a push monitor becomes a cron job whose grace is the time of its retries', () => {
    const { file } = convert({
      monitor: [0, 2].map((maxretries) => ({
        type: 'push',
        interval: 3_600,
        maxretries,
        retry_interval: 300,
      })),
    });
    expect(file.cron_jobs).toMatchObject([
      { every: '1h', grace: '1m' },
      { every: '1h', grace: '10m' },
    ]);
  });

  test.each([
    [
      { type: 'postgres', database_connection_string: 'postgres://ada:se/cr#et@db.example/shop' },
      'db.example:5432',
    ],
    [
      { type: 'redis', database_connection_string: 'redis://:secret@[2001:db8::1]:7000' },
      '[2001:db8::1]:7000',
    ],
    [
      { type: 'sqlserver', database_connection_string: 'Server=db.example,1444;Password=secret' },
      'db.example:1444',
    ],
    [{ type: 'mqtt', hostname: 'mqtts://broker.example', port: 8884 }, 'broker.example:8884'],
    [{ type: 'websocket-upgrade', url: 'wss://chat.example/socket' }, 'chat.example:443'],
  ])('of %o only the port is checked, and the summary says so', (monitor, tcp) => {
    const { file, text, summary } = convert({ monitor: [monitor] });
    expect(file.targets[0].checks).toEqual([{ id: 'tcp', tcp, interval: '1m' }]);
    expect(summary).toContain(`"Shop" (shop): Only the port ${tcp} is checked`);
    expect(text).not.toContain('secret');
  });

  test.each([
    [{ upside_down: 1 }, 'Upside Down'],
    [{ type: 'push', upside_down: 1 }, 'Upside Down'],
    [{ auth_method: 'oauth2-cc' }, 'OAuth2'],
    [{ type: 'steam' }, 'no check of the type steam'],
    [{ headers: '{' }, 'not a JSON object'],
    [{ proxy_id: 1 }, 'SOCKS'],
  ])('%o is left out, with the reason', (monitor, reason) => {
    const proxy = [{ active: 1, protocol: 'socks5', host: 'proxy', port: 1080 }];
    const { file, summary } = convert({ monitor: [monitor, { name: 'other' }], proxy });
    expect(file).toEqual({ targets: [expect.objectContaining({ name: 'other' })] });
    expect(summary).toMatch(new RegExp(`left out:\n  "Shop": .*${reason}`));
  });

  test('a paused monitor is a comment that works once the comment signs are removed', () => {
    const description = 'one\n\ntwo\rthree\u2028four';
    const { file, text } = convert({
      monitor: [{}, { active: 0, description }, { active: 0, type: 'push' }],
    });
    expect(file).toEqual({ targets: [expect.objectContaining({ name: 'shop' })] });
    const resumed = parse(text.split('# cron_jobs')[0]!.replace(/^ {2}# (?!Paused)/gm, '  '));
    expect(resumed.targets[1].checks[0].notes).toBe(description);
  });

  test('a monitor of a loopback address is checked only from the host of Kuma', () => {
    const { file, summary } = convert({
      monitor: [
        {},
        { name: 'a', url: 'http://localhost:3000/' },
        { name: 'b', url: 'http://[::1]/' },
        { name: 'c', type: 'port', hostname: '127.0.1.1', port: 6379 },
      ],
    });
    const own = { select: { node: 'nas' } };
    expect(file.targets.map(({ from }: { from?: object }) => from)).toEqual([undefined, own, own, own]);
    expect(summary).toContain('"c" (c): It is checked only if its host has an agent with the name "nas".');
  });

  test('the summary lists what may have the name of a container', () => {
    const { summary } = convert({
      monitor: [
        {},
        { url: 'http://localhost/' },
        { name: 'a', url: 'http://app:3000/' },
        { name: 'b', type: 'port', hostname: 'redis', port: 6379 },
      ],
      notification: [
        notification('c', { type: 'gotify', gotifyserverurl: 'http://gotify' }),
        notification('d', { type: 'pushbullet', pushbulletAccessToken: 'token' }),
      ],
    });
    expect(summary.match(/".*(?=: If its host name exists only inside Docker)/g)).toEqual([
      '"a" (a), "b" (b)',
      '"c" (c)',
    ]);
  });

  test('no imported text becomes a reference', () => {
    const mark = `\${env:HOME} \${file:/etc/hostname}`;
    const { file, text, summary } = convert({
      monitor: [
        { name: `${mark}\nkey: value`, description: mark },
        { headers: JSON.stringify({ Key: mark }) },
        { url: `https://shop.example/?${mark}`, active: 0 },
      ],
      tag: [{ name: mark }],
      monitor_tag: [{ monitor_id: 1, tag_id: 1, value: mark }],
      notification: [notification(mark, { type: 'webhook', webhookURL: `https://hook.example/?${mark}` })],
      status_page: [{ title: mark }],
      incident: [{ status_page_id: 1, pin: 1, active: 1, title: mark, content: mark }],
    });
    expect(text).not.toContain('${');
    expect(Object.keys(file)).toEqual(['targets', 'status_page']);
    expect(summary).toMatch(/"Shop", "Shop": .*would be read as a reference/);
  });
});

describe('who is told', () => {
  /** Returns who is told of a problem, after it has checked that `apply` accepts the file. */
  function toldOf(tables: Tables, node: string, check = 'http', severity: Severity = 'critical') {
    const { file } = convert(tables);
    const settings = notifySchema.parse(file.notify);
    const { receivers } =
      [...file.targets, ...(file.fleet_checks ?? [])].find(({ name, id }) => name === node || id === check) ??
      {};
    reportNotifyMistakes(settings, { complete: true, datacenter: 'dc1' }, (_, __, text) => expect.fail(text));
    const unrouted = unroutedSeverity(notifyConfigOf(settings));
    if (unrouted) expect.fail(unroutedText(unrouted));
    const empty = {
      service: '',
      serviceName: '',
      checkName: '',
      datacenter: '',
      tags: [],
      labels: {},
      meta: {},
    };
    return recipientsOf(notifyConfigOf(settings).routes, { ...empty, node, check, receivers }, severity).map(
      ({ receiver, route }) =>
        route.repeatMs ? `${receiver} every ${route.repeatMs / 60_000} min` : receiver,
    );
  }
  const pager = notification('pager', { type: 'PagerDuty', pagerdutyIntegrationKey: 'a'.repeat(32) });
  const tables: Tables = {
    monitor: [
      { type: 'group' },
      { name: 'child', parent: 1, resend_interval: 30 },
      { name: 'quiet' },
      { name: 'by-sms' },
      { name: 'db', type: 'docker', docker_container: 'db' },
    ],
    notification: [
      { ...notification('ops'), is_default: 1 },
      notification('dev'),
      pager,
      notification('sms', { type: 'smsc' }),
    ],
    monitor_notification: links([1, 3], [2, 2], [4, 4], [5, 2]),
  };

  test('the file has no routes, lists Resend as a difference, and keeps the receivers of a paused monitor', () => {
    const { file, summary } = convert(tables);
    expect(file.notify.routes).toBeUndefined();
    expect(summary).toContain('"child" (child): "Resend Notification" is left out');
    const paused = convert({ ...tables, monitor: [{ active: 0 }], monitor_notification: links([1, 2]) });
    expect(paused.text).toMatch(/^ +# +receivers: .*!ops.*dev/m);
  });

  test('a monitor has its own notifications and those of its group', () => {
    expect(toldOf(tables, 'child')).toEqual(['dev', 'pager']);
    expect(toldOf(tables, 'nas', 'db-container')).toEqual(['dev']);
    expect(toldOf(tables, 'quiet')).toEqual([]);
  });

  test('the default notifications, or else those of nearly all monitors, get whatever else fails', () => {
    expect([toldOf(tables, 'nas', ''), toldOf(tables, 'added-later'), toldOf(tables, 'by-sms')]).toEqual([
      ['ops'],
      ['ops'],
      ['ops'],
    ]);
    const notification = tables.notification!.map((each) => ({ ...each, is_default: 0 }));
    expect(toldOf({ ...tables, notification }, 'nas', '')).toEqual(['dev']);
    const ofCustomers = { ...tables, notification, monitor_notification: links([2, 1], [3, 2]) };
    expect(() => toldOf(ofCustomers, 'nas', '')).toThrow('nobody would be notified of the failures');
    expect(convert(ofCustomers).summary).toContain('Before you apply the file, choose who');
    const monitor_notification = links([2, 1], [2, 2], [2, 3], [3, 1], [3, 3]);
    expect(toldOf({ ...tables, notification, monitor_notification }, 'nas', '')).toEqual(['ops', 'pager']);
  });

  test('the warnings of a monitor go only to its own notifications', () => {
    expect(toldOf(tables, 'child', 'http', 'warning')).toEqual(['dev every 10080 min']);
    expect(toldOf(tables, 'nas', 'disk', 'warning')).toEqual(['ops every 10080 min']);
  });
});

test.each([
  [
    {
      type: 'discord',
      discordWebhookUrl: 'https://chat.example/1/x',
      discordChannelType: 'postToThread',
      threadId: 7,
    },
    { type: 'slack', url: 'https://chat.example/1/x/slack?thread_id=7' },
  ],
  [
    {
      type: 'smtp',
      smtpHost: 'mail',
      smtpPort: 25,
      smtpSecure: false,
      smtpFrom: 'k@example.com',
      smtpTo: '"Doe, J" <j@example.com>',
      smtpCC: 'c@example.com, alerts@example.org <d@example.com>, "e@example.com", f@example.com Ops',
    },
    {
      type: 'email',
      server: 'mail:25',
      tls: 'optional',
      from: 'k@example.com',
      to: ['j@example.com', 'c@example.com', 'd@example.com', 'e@example.com', 'f@example.com'],
    },
  ],
  [
    {
      type: 'gotify',
      gotifyserverurl: 'https://push.example/gotify/',
      gotifyapplicationToken: 'A.b',
      gotifyPriority: 8,
    },
    { type: 'apprise', url: 'gotifys://push.example/gotify/A.b?priority=8' },
  ],
])('the notification %o becomes a receiver', (config, receiver) => {
  expect(convert({ notification: [notification('On call', config)] }).file.notify.receivers).toEqual([
    { name: 'on-call', ...receiver, default: true },
  ]);
});

test('the status page keeps its order, and shows the monitors of a group', () => {
  const { file } = convert({
    monitor: [{}, { type: 'group' }, { name: 'child', parent: 2 }, { active: 0 }],
    status_page: [{ title: 'Internal' }, { title: 'Public', slug: 'public', description: 'Write to us.' }],
    setting: [{ key: 'entryPage', value: '"statusPage-public"' }],
    group: [
      { name: 'Web', status_page_id: 2 },
      { name: 'Empty', status_page_id: 2 },
    ],
    monitor_group: [1, 2, 4].map((monitor_id) => ({ monitor_id, group_id: 1, weight: -monitor_id })),
  });
  const groups = [{ name: 'Web', services: [{ node: 'child' }, { node: 'shop' }] }];
  expect(file.status_page).toEqual({
    title: 'Public',
    description: 'Write to us.',
    timezone: 'Europe/Lisbon',
    groups,
  });
});

test('maintenance that has not ended becomes commands, with the times of its zone', () => {
  const { summary } = convert({
    maintenance: ['06-30', '07-01', '07-02'].map((day) => ({
      title: "Ada's move",
      active: 1,
      strategy: 'single',
      timezone: 'SAME_AS_SERVER',
      start_date: `2027-${day}T08:00`,
      end_date: `2027-${day} 18:00:00`,
    })),
    monitor_maintenance: [1, 2, 3].map((maintenance_id) => ({ monitor_id: 1, maintenance_id })),
  });
  expect(summary.match(/(?<=rollcall silence add --maintenance --node shop ).*/g)).toEqual([
    "--for 5h --reason 'Ada'\\''s move'",
    "--start 2027-07-02T07:00:00Z --for 10h --reason 'Ada'\\''s move'",
  ]);
});

test('a maintenance that cannot be converted is not among the commands, which get pasted into a shell', () => {
  const plan = { active: 1, strategy: 'recurring-interval', cron: '0 2 * * *', duration: 600 };
  const { summary } = convert({
    maintenance: [3, 1].map((interval_day) => ({ ...plan, interval_day, title: `every ${interval_day}` })),
    monitor_maintenance: [1, 2].map((maintenance_id) => ({ monitor_id: 1, maintenance_id })),
  });
  expect(summary).toMatch(/Maintenance that is left out:\n +"every 3" for shop/);
  expect(summary).toMatch(/Run these commands after rollcall apply:\n( +rollcall .*\n)+\n/);
});

test('a database whose address has a password with @ in its query is left out without quoting it', () => {
  const database_connection_string = 'postgres://db.example.com:5432/x?user=u&password=ab@MARKER';
  const converted = convert({ monitor: [{}, { type: 'postgres', database_connection_string }] });
  expect(converted.summary).toContain('cannot separate its host from its password');
  expect(JSON.stringify(converted)).not.toMatch(/marker/i);
});

test('a notification whose Apprise URL names a file is left out', () => {
  const config = { type: 'apprise', appriseURL: 'msteams://a/b/c?template=/etc/card.json' };
  const { summary, file } = convert({ notification: [notification('Cards', config)] });
  expect(summary).toContain('Its URL names a file');
  expect(file.notify).toBeUndefined();
});

test('a daily maintenance of a beta of Kuma 2 gets its time, in commands that rollcall accepts', () => {
  const monitor = Array.from({ length: 120 }, (_, at) => ({ name: `m${at}` }));
  const plan = { active: 1, strategy: 'recurring-interval', cron: '* * * * *', start_time: '02:55' };
  const maintenance = Array(9).fill({ ...plan, duration: 2400 });
  const monitor_maintenance = maintenance.flatMap((_, of) =>
    monitor.map((_, at) => ({ monitor_id: at + 1, maintenance_id: of + 1 })),
  );
  const { summary } = convert({ monitor, maintenance, monitor_maintenance });
  const commands = summary.match(/^ +rollcall silence add .* --cron '55 2 \* \* \*' .*--for 40m/gm)!;
  expect(commands.map((each) => each.match(/--node/g)!.length)).toEqual(Array(8).fill([100, 20]).flat());
  expect(summary).toContain('at most 1000 silences');
});

test.each([
  ['* * * * *', 40, true],
  ['0 * * * *', 60, true],
  ['0 * * * *', 59, false],
  ['* * * * 1-5', 40, false],
  ['55 2 * * *', 40, false],
])('a repetition at %s for %i minutes leaves no gap: %s', (cron, minutes, expected) => {
  expect(leavesNoGap(cron, 'Europe/Berlin', minutes * 60_000, Date.parse('2027-07-05T12:00Z'))).toBe(
    expected,
  );
});
