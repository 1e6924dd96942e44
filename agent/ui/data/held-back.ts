/** Knows which nodes fail only because of maintenance elsewhere, so that their rows are not red. */
import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { useProblems } from './lists.ts';

export const heldBackNodes = signal<readonly string[]>([]);

/** Renders nothing. The page includes it only while there are such problems, because it polls. */
export function HeldBackReader() {
  const page = useProblems({ expected: true, output: 0 });
  useEffect(() => {
    const held = page?.Rows.filter(({ Problem }) => Problem.Withheld?.Reason === 'maintenance') ?? [];
    heldBackNodes.value = held.map(({ Problem }) => Problem.Node);
    return () => {
      heldBackNodes.value = [];
    };
  }, [page]);
  return null;
}
