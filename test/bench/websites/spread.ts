/** Calls `check` for each URL once in every interval, at evenly spread times. */
export function spreadOver(intervalMs: number, urls: readonly string[], check: (url: string) => void): void {
  for (const [index, url] of urls.entries()) {
    const start = () => {
      setInterval(check, intervalMs, url);
      check(url);
    };
    setTimeout(start, (intervalMs * index) / urls.length);
  }
}
