/**
 * Calls with the same key share one pending call. When a file system or a name service hangs, this blocks one thread of Node's
 * thread pool, and not one more with every run of a check.
 */
export function sharePending<Result>(
  call: (key: string) => Promise<Result>,
): (key: string) => Promise<Result> {
  const pending = new Map<string, Promise<Result>>();
  return (key) => {
    const result = pending.get(key) ?? call(key).finally(() => pending.delete(key));
    pending.set(key, result);
    return result;
  };
}
