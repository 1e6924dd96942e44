import { readdirSync, readFileSync } from 'node:fs';

/** Adds up a figure of a process and of all its living descendants. */
export function sumOverTree(pid: number, figure: (pid: number) => number): number {
  const children = unlessEnded(() => readdirSync(`/proc/${pid}/task`), []).flatMap(
    (thread) =>
      unlessEnded(() => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8'), '').match(/\d+/g) ?? [],
  );
  // The memory of a zombie is NaN.
  const own = unlessEnded(() => figure(pid), 0) || 0;
  return children.reduce((sum, child) => sum + sumOverTree(Number(child), figure), own);
}

function unlessEnded<Value>(read: () => Value, otherwise: Value): Value {
  try {
    return read();
  } catch {
    return otherwise;
  }
}
