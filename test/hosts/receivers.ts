/**
 * The two ways in which people and programs hear of failures: a webhook, and a subscriber of the event log.
 */
import type { HealthEvent } from '../../proto/schema/event.ts';
import { HttpServer } from '../http/server.ts';
import { documentedBlock } from './documents.ts';
import type { Host } from './host.ts';
import type { Router } from './router.ts';

interface Notification {
  readonly Kind: string;
  readonly Title: string;
  readonly Text: string;
  readonly Alerts: readonly { readonly Node: string; readonly Check: string }[];
}

/** Listens at http://hooks.example.com/, outside of all hosts. */
export class Webhook {
  /**
   * A line such as `firing web-1 service:shop` or `resolved web-1` for each request, also for one that is a
   * repetition.
   */
  readonly heard: string[] = [];
  /** The text of each request, in the same order. */
  readonly texts: string[] = [];

  /**
   * Starts to listen, and writes the receiver into the configuration of the servers. Call it before their
   * agents start.
   */
  async start(router: Router, servers: readonly Host[]): Promise<void> {
    const server = new HttpServer(({ body }) => {
      const { Kind, Title, Text, Alerts } = JSON.parse(body) as Notification;
      const subjects = Alerts.map(({ Node, Check }) => `${Node} ${Check}`.trim()).join(', ');
      this.heard.push(`${Kind} ${subjects || Title}`);
      this.texts.push(`${Text}\n${Title}`);
    });
    await router.listen(server, 80);
    // Without routes, as in the README, the receiver gets what rollcall notifies by default.
    const config = 'notify: {receivers: [{name: ops, type: webhook, url: "http://hooks.example.com/"}]}\n';
    for (const host of servers) await host.write('/etc/rollcall.d/notify.yaml', config);
  }
}

/**
 * `rollcall events --follow --cursor pager` as a service on a host, with the rights that
 * docs/reference/event-log.md gives to a subscriber.
 */
export class Subscriber {
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Creates its token on the server, and starts to read at the first event. */
  async start(server: Host): Promise<void> {
    await server.write(
      '/root/pager.hcl',
      documentedBlock('docs/reference/event-log.md', 'With access control', 'hcl'),
    );
    await server.run('rollcall acl policy create --name pager --rules "$(cat pager.hcl)"');
    const { SecretID } = JSON.parse(
      await server.run('rollcall acl token create --policy-name pager --format json'),
    );
    await this.#host.run(`
      export ROLLCALL_HTTP_TOKEN=${SecretID}
      curl -fsS -H "X-Consul-Token: $ROLLCALL_HTTP_TOKEN" -X PUT -d '{"Offset": 0}' http://127.0.0.1:8500/v1/events/cursors/pager
      touch /root/events.ndjson
      systemd-run --unit=subscriber --setenv=ROLLCALL_HTTP_TOKEN --property=StandardOutput=append:/root/events.ndjson \\
        --property=StandardError=journal rollcall events --follow --cursor pager --format json`);
  }

  /** Resolves with all events that the subscriber has got, in their order. */
  async events(): Promise<HealthEvent[]> {
    const lines = (await this.#host.run('cat /root/events.ndjson; echo')).split('\n');
    // The last line is empty, or the subscriber is still writing it.
    const records = lines.slice(0, -1).map((line) => JSON.parse(line));
    // After each new connection, a notice tells the subscriber where it is in the log.
    return records.filter((record) => !('Position' in record));
  }
}

/** Returns the events as the `Subscriber` must get them. Its token may not read old and new definitions. */
export function forSubscriber(events: readonly HealthEvent[]): HealthEvent[] {
  return events.map((event) => {
    const { Changes, ...Evidence } = Object(event.Evidence);
    return event.Kind === 'definitions.applied' && Changes ? { ...event, Evidence } : event;
  });
}
