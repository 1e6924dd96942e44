import { useEffect, useState } from 'preact/hooks';
import { requestInTurn } from './api.ts';

/**
 * Hook that polls an API path. It reads the path now, whenever `version` changes, and every `everyMs` while
 * the browser tab is visible. It returns the value or the error message, and a function that reads again.
 */
export function usePolled<T extends object>(
  path: string,
  everyMs: number,
  version?: unknown,
): readonly [T | string | undefined, () => void] {
  const [value, setValue] = useState<T | string>();
  const [round, setRound] = useState(0);
  useEffect(() => {
    const stop = new AbortController();
    let isReading = false;
    const read = async () => {
      // Skip this poll if the previous request is still running, as it can be while there is no leader.
      if (isReading) return;
      isReading = true;
      const found = await requestInTurn<T>(path, stop.signal).catch((error: Error) => error.message);
      isReading = false;
      if (!stop.signal.aborted) setValue(found);
    };
    const readIfVisible = () => document.hidden || void read();
    void read();
    const timer = setInterval(readIfVisible, everyMs);
    document.addEventListener('visibilitychange', readIfVisible, { signal: stop.signal });
    return () => {
      stop.abort();
      clearInterval(timer);
    };
  }, [path, everyMs, round, version]);
  return [value, () => setRound(round + 1)];
}
