/** Plays each row of the table "Ways to be quiet" in virtual time, and compares every cell with what happens. */
import { decode, encode } from 'dns-packet';
import { expect, test } from 'vitest';
import { Responder } from '../../agent/api/dns/responder.ts';
import type { EncodedJson } from '../../agent/api/http/json/json-body.ts';
import { statusPageRoutes } from '../../agent/api/http/ui/status-page.ts';
import type { StatusPage } from '../../proto/schema/status-page.ts';
import type { Failure, History, Quiet } from '../sim/model/history.ts';
import { steadyHost, type Thing, thing } from '../sim/pairs/fleet.ts';
import { Play } from '../sim/pairs/play.ts';
import { webhook } from '../sim/remote/cluster.ts';
import { tokenOf } from '../sim/system/enrollment.ts';
import { read } from './documents.ts';

const [columns, , ...rows] = read('docs/how-to/silence-notifications.md#ways-to-be-quiet')
  .match(/^\|.*/gm)!
  .map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );

/** Each way, with the kinds of things on which it is tried. */
const ways: Record<string, ReadonlyArray<Thing['kind']>> = {
  silence: ['host', 'service', 'website', 'job', 'site'],
  'planned maintenance': ['host', 'website', 'job', 'site'],
  'maintenance mode': ['host', 'service', 'website', 'job', 'site'],
  pause: ['website', 'job'],
  'closing hours': ['site'],
  acknowledgement: ['host', 'service', 'website', 'job', 'site'],
  'hours of a route': ['host', 'service', 'website', 'job', 'site'],
};

/**
 * The thing is quiet from `begins` to `ends`, and fails from `fails` on. One dependant fails before that, while
 * the thing is healthy, and another one after it. An acknowledgement can only follow the failure.
 */
const atS = {
  begins: 60,
  isHealthy: 180,
  fails: 190,
  isAcknowledged: 280,
  isFailing: 470,
  ends: 480,
  isTold: 540,
};
/** Second 0 is at 00:02, so these hours begin at `atS.ends`. */
const hours = '00:10-23:00';

test('the table has each way once', () => {
  expect(rows.map(([way]) => wayOf(way!))).toEqual(Object.keys(ways));
});

test.each(rows)('%s', async (title, ...cells) => {
  const way = wayOf(title);
  const observed = await observe(way, ways[way]!);
  const written = ways[way]!.map((kind) => ({
    kind,
    ...Object.fromEntries(cells.map((cell, n) => [columns![n + 1], valueFor(kind, cell)])),
  }));
  expect(observed).toEqual(written);
});

function wayOf(title: string): string {
  return /\[(.*?)\]/.exec(title)![1]!.toLowerCase();
}

/** A cell is a value, perhaps followed by `; for a KIND or KIND: OTHER VALUE`. */
function valueFor(kind: string, cell: string): string {
  const [usual, kinds, other] = cell.split(/; for a |: /);
  return kinds?.includes(kind) ? other! : usual!;
}

function historyOf(way: string, kinds: ReadonlyArray<Thing['kind']>): History {
  const groups = kinds.map((kind) => {
    const own = thing(kind, kind, kind === 'service' ? { node: 'other-host' } : {});
    const dependant = (name: string) =>
      thing('check', `${name}-${kind}`, { node: steadyHost, dependsOn: own });
    const node = { host: 'host', site: 'site-till' }[kind as string];
    return [
      own,
      dependant('early'),
      dependant('late'),
      ...(node ? [thing('service', `of-${kind}`, { node })] : []),
    ];
  });
  const fails = (each: Thing, fromS: number, toS: number): Failure => ({
    thing: each,
    how: 'fails',
    fromS,
    toS,
  });
  const owns = groups.map(([own]) => own!);
  const quiet = {
    way: way as Quiet['way'],
    fromS: atS.begins,
    toS: atS.ends,
    isEndedByHand: way === 'pause',
  };
  const ofWay = <Item>(isIt: boolean, item: (own: Thing) => Item) => (isIt ? owns.map(item) : []);
  return {
    fleet: { servers: 1, groups },
    warnings: [],
    failures: groups.flatMap(([own, early, late]) => [
      fails(early!, atS.begins + 5, atS.isHealthy - 15),
      fails(own!, atS.fails, 1_000),
      fails(late!, atS.isAcknowledged + 10, atS.isFailing - 15),
    ]),
    quiets: ofWay(!/acknowledgement|route/.test(way), (own) => ({ ...quiet, thing: own })),
    actions: ofWay(way === 'acknowledgement', (own) => ({
      atS: atS.isAcknowledged,
      what: 'is acknowledged',
      thing: own,
    })),
    endS: atS.isTold,
  };
}

async function observe(way: string, kinds: ReadonlyArray<Thing['kind']>) {
  const history = historyOf(way, kinds);
  const entries = kinds.map((kind) => ({ name: kind, [kind === 'service' ? 'service' : 'node']: kind }));
  const play = await Play.create(way, history, {
    acl: { enabled: true, default_policy: 'deny', tokens: { dns: tokenOf('s1', 'dns') } },
    // Equal configurations would share the cached page.
    status_page: { title: way, groups: [{ name: 'all', services: entries }] },
    notify: {
      receivers: ['ops', 'team'].map(webhook),
      routes: [
        { receiver: 'ops', repeat: '1m', ...(way === 'hours of a route' && { hours }) },
        { receiver: 'team', match: { check: ['early-*', 'late-*'] } },
      ],
      // So many failures at once would share messages.
      outage: { min: 1_000 },
    },
  });
  const { system, observer } = play.cluster;
  const server = system.servers[0]!;
  let dns: Responder;
  const { hostPorts } = server;
  server.hostPorts = (process) => ({
    ...hostPorts(process),
    async startDns(context, address) {
      dns = new Responder(context);
      return { address, stop: async () => {} };
    },
  });
  const after = async <Result>(seconds: number, ask: () => Promise<Result>) => {
    await play.runUntil(seconds);
    return (await Promise.all([ask(), play.runUntil(seconds + 1)]))[0];
  };
  const lookUp = async (kind: string) => {
    const name =
      { host: 'of-host.service', site: 'of-site.service', service: 'service.service' }[kind] ??
      `${kind}.node`;
    const query = encode({ type: 'query', questions: [{ type: 'A', name: `${name}.consul` }] });
    return (decode(Buffer.from((await dns.answer(query, 'tcp'))!)) as { rcode?: string }).rcode;
  };
  const look = async () => {
    const { json } = await statusPageRoutes['GET /v1/status/page'].handler({} as never, server.api as never);
    const { Services } = (JSON.parse(String((json as EncodedJson).bytes)) as StatusPage).Groups[0]!;
    return Promise.all(Services.map(async (entry) => ({ ...entry, dns: await lookUp(entry.Name) })));
  };
  await play.start();
  const [before, healthy, failing] = [
    await after(0, look),
    await after(atS.isHealthy, look),
    await after(atS.isFailing, look),
  ];
  await play.runUntil(history.endS);
  expect(system.violations.list).toEqual([]);

  return kinds.map((kind, n) => {
    const told = play.told().filter(({ name, receiver }) => name === kind && receiver === 'ops');
    const kindsTold = (fromS: number, toS: number) =>
      told
        .filter((each) => fromS <= each.atS && each.atS < toS)
        .map((each) => each.kind)
        .join();
    const isTold = (name: string) => play.told().some((each) => each.name === `${name}-${kind}`);
    const alertsS = observer.events
      .filter(
        ({ Kind, Node, Check }) => /^alert.(opened|resolved)/.test(Kind) && (Check === kind || Node === kind),
      )
      .map(({ Time }) => (Date.parse(Time) - system.clock.wallMs()) / 1_000 + play.nowS);
    const alerts = alertsS.map((seconds) => (seconds < atS.ends - 1 ? 'during' : 'after')).join();
    const page = [healthy, failing]
      .map((all) => (all[n]!.Unmonitored ? 'unmonitored' : all[n]!.Status))
      .join();
    const name = (found: string, words: Record<string, string>) => words[found] ?? `unexpected: ${found}`;
    return {
      kind,
      messages:
        way === 'acknowledgement'
          ? name(kindsTold(atS.isAcknowledged, atS.isTold), { acknowledged: 'no reminders' })
          : name(`${kindsTold(0, atS.ends - 1)}/${kindsTold(atS.ends - 1, atS.isTold - 5)}`, {
              '/firing': 'none',
            }),
      subscribers: name(alerts, {
        after: 'no alert',
        during: way === 'acknowledgement' ? 'alert stays open' : 'alert',
      }),
      uptime:
        failing[n]!.Days.at(-1)!.DownSeconds > before[n]!.Days.at(-1)!.DownSeconds
          ? 'falls'
          : 'does not fall',
      DNS: name(`${before[n]!.dns},${healthy[n]!.dns}`, {
        'NOERROR,NOERROR': 'unchanged',
        'NOERROR,NXDOMAIN': 'services are left out',
      }),
      dependants: name(`${isTold('early')},${isTold('late')}`, {
        'false,false': 'held back',
        'true,false': 'held back while it fails',
      }),
      'status page': name(page, {
        'passing,critical': 'real status',
        'maintenance,maintenance': '"Maintenance"',
        'unmonitored,unmonitored': '"Not monitored"',
      }),
    };
  });
}
