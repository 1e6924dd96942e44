/** Counts the calls of the light agents by method and outcome, which shows work that was thrown away. */
import { isExpected } from '../../../../proto/errors.ts';
import { RpcConnection } from '../../../../proto/rpc/connection.ts';

/** The keys look like `journal.deliver`, `journal.deliver BUSY` and `journal.deliver too late`. */
export type CallCounts = Record<string, number>;

/** Starts counting in this process. Returns a function that gives the counts since its last call. */
export function countCalls(): () => CallCounts {
  let counts: CallCounts = {};
  const add = (key: string) => {
    counts[key] = (counts[key] ?? 0) + 1;
  };
  const { call } = RpcConnection.prototype;
  RpcConnection.prototype.call = function (this: RpcConnection, ...args: Parameters<typeof call>) {
    const [method] = args;
    const answer = call.apply(this, args) as Promise<{ lateMs?: number } | null>;
    answer.then(
      (value) => add(value?.lateMs ? `${method} too ${value.lateMs > 0 ? 'late' : 'early'}` : method),
      (error: unknown) => add(`${method} ${isExpected(error) ? error.code : 'INTERNAL'}`),
    );
    return answer as never;
  };
  return () => {
    const taken = counts;
    counts = {};
    return taken;
  };
}

/** Adds up the counts of all processes. */
export function callsText(all: readonly CallCounts[]): string {
  const sum = (key: string) => all.reduce((total, counts) => total + (counts[key] ?? 0), 0);
  const keys = [...new Set(all.flatMap(Object.keys))].sort();
  const sent = keys
    .filter((key) => key.startsWith('journal.deliver'))
    .reduce((total, key) => total + sum(key), 0);
  const ratio = (sent / Math.max(1, sum('journal.deliver'))).toFixed(2);
  return `${ratio} deliveries for each accepted one; ${keys.map((key) => `${sum(key)} ${key}`).join(', ')}`;
}
