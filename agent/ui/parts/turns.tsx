import type { ApiTurn } from '../../api/http/ui/node-actions-schemas.ts';
import { usePolled } from '../data/polled.ts';
import { nodeHref } from '../route.ts';
import { When } from './since.tsx';

/** Says which hosts have their turn (`rollcall maint --wait`), and which wait for whom. `node` selects one host. */
export function Turns({ node }: { node?: string }) {
  const [found] = usePolled<ApiTurn[]>('/v1/health/turns');
  const turns = typeof found === 'object' ? found.filter(({ Node }) => (node ?? Node) === Node) : [];
  if (turns.length === 0) return null;
  return (
    <p class="banner plan">
      <span>
        {turns.map(({ Node, Until, WaitsFor }) => (
          <span class="line" key={Node + Until}>
            {node === undefined ? <a href={nodeHref(Node)}>{Node}</a> : Node}
            {Until === '' ? (
              ` waits for its turn, because ${WaitsFor}.`
            ) : (
              <>
                {' has its turn, at most until '}
                <When ms={Date.parse(Until)} isAhead />.
              </>
            )}
          </span>
        ))}
      </span>
    </p>
  );
}
