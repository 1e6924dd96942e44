/** Runs `step` for each number below `count`, with 64 at a time. */
export async function inParallel(count: number, step: (number: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await step(next++);
  };
  await Promise.all(Array.from({ length: 64 }, work));
}
