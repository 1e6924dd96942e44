/**
 * A `fetch` that answers like an agent, without sockets, so that a test can use fake timers. The leader's real
 * `CursorLeases` decides which subscriber has the cursor `tickets`.
 */
import type { Alert } from '../../../../agent/api/client/index.ts';
import { sampleAlert } from '../../../../agent/api/client/index.ts';
import { CursorLeases } from '../../../../server/leader/cursor-leases.ts';
import { FsmHarness } from '../../../server/fsm-harness.ts';
import { realClock } from '../http/real-clock.ts';

const name = 'tickets';

export class MemoryAgent {
  /** The agents, by host name, that have no leader. */
  readonly withoutLeader = new Set<string>();
  readonly #harness = new FsmHarness();
  readonly #alerts: Alert[] = [];
  readonly #lostOffsets = new Set<number>();
  readonly #leases = new CursorLeases({
    clock: realClock,
    state: () => this.#harness.fsm.state,
    propose: async (body) => void this.#harness.commit(body),
  });
  #changed = Promise.withResolvers<void>();

  get #last(): number {
    return this.#harness.fsm.state.events.last;
  }

  get cursor() {
    return this.#leases.list()[0];
  }

  /** Opens an alert with this id, and returns its offset. */
  open(ID: string): number {
    this.#harness.alive(ID);
    this.#alerts.push(sampleAlert({ Offset: this.#last, Evidence: { ID } }));
    this.#wake();
    return this.#last;
  }

  /** Opens an alert in place of whose event the stream has a gap. */
  openInGap(ID: string): void {
    this.#lostOffsets.add(this.open(ID));
  }

  readonly fetch: typeof fetch = async (url, { method, body, signal } = {}) => {
    const { hostname, pathname, searchParams: query } = new URL(String(url));
    const headers = {
      'X-Rollcall-Log': 'log-1',
      'X-Rollcall-Offset': `${this.cursor?.offset ?? this.#last}`,
    };
    const after = query.has('after') ? Number(query.get('after')) : null;
    if (pathname === '/v1/events/stream')
      return new Response(this.#stream(after, query.has('open'), signal!), { headers });
    if (this.withoutLeader.has(hostname)) return new Response('No cluster leader', { status: 500, headers });
    if (method === 'PUT') {
      const { Offset, PendingProblems } = JSON.parse(String(body));
      await this.#leases.acknowledge(name, Offset, PendingProblems);
      return Response.json({});
    }
    if (pathname.endsWith(name))
      return Response.json(
        { PendingProblems: this.cursor?.pendingProblems },
        { status: this.cursor ? 200 : 404, headers },
      );
    const from = pathname === '/v1/events/problems' ? 0 : (after ?? this.#last);
    const records = [...this.#alerts.filter(({ Offset }) => Offset > from), { Position: this.#last }];
    return new Response(records.map(lineOf).join(''), { headers });
  };

  #stream(after: number | null, opens: boolean, signal: AbortSignal): ReadableStream<Uint8Array> {
    const start = (stream: ReadableStreamDefaultController<Uint8Array>) => {
      let at = after ?? this.cursor?.offset ?? this.#last;
      let isCancelled = false;
      const send = (record: object) =>
        isCancelled || stream.enqueue(new TextEncoder().encode(lineOf(record)));
      const keepalive = setInterval(() => send({ Position: at }), 15_000);
      signal.addEventListener('abort', () => {
        isCancelled = true;
        clearInterval(keepalive);
        stream.error(signal.reason);
        this.#wake();
      });
      void this.#leases.claim(name, signal, after).then(async (lease) => {
        if (lease === null) return;
        const confirmed = await this.#leases.begin(name, after ?? this.#last, opens);
        lease.acknowledge(confirmed);
        at = Math.max(after ?? 0, confirmed);
        send({ Position: at, ...(opens && { Takeover: true }) });
        for (; !signal.aborted; await this.#changed.promise) {
          for (const alert of this.#alerts.filter(({ Offset }) => Offset > at)) {
            at = alert.Offset;
            lease.deliver(at);
            send(this.#lostOffsets.has(at) ? { Gap: { From: at, To: at, Reason: 'restored' } } : alert);
            lease.accepted();
          }
        }
        this.#leases.release(name, lease);
      });
    };
    return new ReadableStream({ start });
  }

  #wake(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}

function lineOf(record: object): string {
  return `${JSON.stringify(record)}\n`;
}
