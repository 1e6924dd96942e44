/**
 * Wraps `call` so that concurrent calls with the same key share one promise. If a file system or name service
 * hangs, only one thread of Node's thread pool is then blocked, instead of one more for every run of a check.
 */
export function sharePending<Result>(
  call: (key: string) => Promise<Result>,
): (key: string) => Promise<Result> {
  const pending = new Map<string, Promise<Result>>();
  return (key) => pending.getOrInsertComputed(key, () => call(key).finally(() => pending.delete(key)));
}
