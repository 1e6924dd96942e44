/** Knows which cron jobs fail only because of maintenance elsewhere, so that their rows are not red. */
import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { useProblems } from './lists.ts';

export const heldBackNodes = signal<readonly string[]>([]);

/** Renders nothing. The page includes it only while there are such problems, because it polls. */
export function HeldBackReader() {
  const page = useProblems({ output: 0 });
  useEffect(() => {
    const problems = page?.Rows.map(({ Problem }) => Problem) ?? [];
    // Another check of the node may really fail. Open problems come first, so the page has them.
    const open = new Set(problems.filter(({ Expected }) => !Expected).map(({ Node }) => Node));
    heldBackNodes.value = problems
      .filter(({ Withheld, Node }) => Withheld?.Reason === 'maintenance' && !open.has(Node))
      .map(({ Node }) => Node);
    return () => {
      heldBackNodes.value = [];
    };
  }, [page]);
  return null;
}
