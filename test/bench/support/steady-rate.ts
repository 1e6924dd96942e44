/** Calls `run` at a fixed rate, and makes up for late timers. Returns a function that stops it. */
export function atRate(perSecond: number, run: () => void): () => void {
  const startMs = performance.now();
  let count = 0;
  const timer = setInterval(() => {
    for (; count < ((performance.now() - startMs) * perSecond) / 1_000; count++) run();
  }, 20);
  return () => clearInterval(timer);
}
