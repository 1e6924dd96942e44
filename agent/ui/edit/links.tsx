import type { EditableKind } from '../../../proto/schema/api/definitions.ts';
import type { NodeKind } from '../../../proto/schema/node-kind.ts';
import { mayEdit } from '../data/rights.ts';
import { href } from '../route.ts';
import { kindLists } from '../text/names.ts';
import { forms } from './forms.ts';

/** The key in the files of `rollcall apply` that defines each kind. */
export const applyKeys: Partial<Record<NodeKind, EditableKind>> = { target: 'targets', job: 'cron_jobs' };

export function listHref(kind: EditableKind): string {
  if (kind === 'receivers') return href('notifications');
  return href(kindLists[kind === 'targets' ? 'target' : 'job'].page);
}

/** Links to the forms for these kinds of nodes. Unless `isQuiet`, the first link is highlighted. */
export function AddLinks({ kinds, isQuiet = false }: { kinds: readonly NodeKind[]; isQuiet?: boolean }) {
  const offered = [...forms].filter(([, form]) => kinds.some((kind) => applyKeys[kind] === form.kind));
  if (!mayEdit.value || offered.length === 0) return null;
  return (
    <div class="actions">
      {offered.map(([page, { noun }], at) => (
        <a key={page} class={at === 0 && !isQuiet ? 'button primary' : 'button'} href={href('add', page)}>
          Add a {noun}
        </a>
      ))}
    </div>
  );
}
