/** The list of problems needs a leader. Without it, the catalog of any server still has the last recorded failures. */
import { checksOf } from '../data/catalog.ts';
import { useCatalog } from '../data/live.ts';
import { worstFirst } from '../data/statuses.ts';
import { checkHref, nodeHref } from '../route.ts';
import { useMore } from './more.tsx';
import { Output } from './output.tsx';
import { Status, toneOf } from './status.tsx';

export function LastFailures() {
  const failures = [...useCatalog()!.nodes.values()].flatMap((node) => {
    if (node.state === 'failed')
      return [{ status: 'failed', name: node.name, link: nodeHref(node.name), output: '' }];
    return checksOf(node)
      .filter(({ status }) => ['critical', 'stale', 'warning'].includes(status))
      .map(({ id, name, status, output }) => ({
        status,
        name: `${name} on ${node.name}`,
        link: checkHref(node.name, id),
        output,
      }));
  });
  const { shown, more } = useMore(worstFirst(failures));
  if (failures.length === 0) return null;
  return (
    <section>
      <h2>Last recorded failures</h2>
      <ol class="problems">
        {shown.map(({ status, name, link, output }) => (
          <li key={link} class={toneOf(status)}>
            <div class="what">
              <Status status={status} label={`was ${status}`} />
              <a class="name" href={link}>
                {name}
              </a>
            </div>
            <Output text={output} lines={3} />
          </li>
        ))}
      </ol>
      {more}
    </section>
  );
}
