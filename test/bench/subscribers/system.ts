/** What the benchmark needs from each system, and the changes that all of them get. */

export const hosts = 10_000;
export const services = 1_000;
/** A check recovers this many failures after its own, so each failure lasts long enough to become an alert. */
const failuresOpen = 500;

export interface Change {
  readonly serial: number;
  readonly host: number;
  readonly service: number;
  readonly status: 'passing' | 'critical';
}

export interface Subscription {
  /** 0 and 1 are the followers, and 2 is the leader. */
  readonly server: number;
  /** Default: all services. */
  readonly service?: number;
  /** A result of `position`. Default: the present. */
  readonly after?: number;
  /** How to connect to rollcall. Default: `ndjson`. */
  readonly way?: Way;
  onChange(serial: number): void;
}

export type Way = 'ndjson' | 'client agent' | 'websocket' | 'client and cursor';

export interface System {
  readonly name: string;
  /** The processes whose CPU time counts. */
  pids(way: Way): readonly number[];
  /** Resolves when the leader has confirmed the change. */
  write(change: Change): Promise<void>;
  position(): Promise<number>;
  /** Resolves when the subscription is in place, with the function that ends it. */
  subscribe(subscription: Subscription): Promise<() => unknown>;
  stop(): Promise<void>;
}

/** After the first failures, checks fail and recover in turn. The prime spreads them over all services. */
export function changeOf(serial: number): Change {
  const turn = serial - failuresOpen;
  const isFailure = turn < 0 || turn % 2 === 0;
  const failure = turn < 0 ? serial : (turn >> 1) + (isFailure ? failuresOpen : 0);
  const host = (failure * 7_919) % hosts;
  return { serial, host, service: host % services, status: isFailure ? 'critical' : 'passing' };
}

export function outputOf(serial: number): string {
  return `change#${String(serial).padStart(9, '0')}`;
}

/** What the peers store: a message that is as long as rollcall's event. */
export function messageOf({ serial }: Change): Buffer {
  return Buffer.from(outputOf(serial).padEnd(330, ' '));
}

/**
 * Returns a function that finds the changes in the chunks of a stream. The benchmark decodes no protocol, so
 * that its own work is the same for all systems.
 */
export function changeFinder(onChange: (serial: number) => void): (chunk: Buffer | string) => void {
  const markLength = outputOf(0).length;
  let rest = '';
  return (chunk) => {
    const text = rest + chunk.toString('latin1');
    let end = 0;
    for (let at = text.indexOf('change#'); at !== -1 && at + markLength <= text.length;) {
      end = at + markLength;
      onChange(Number(text.slice(end - 9, end)));
      at = text.indexOf('change#', end);
    }
    rest = text.slice(Math.max(end, text.length - markLength + 1));
  };
}
