import type { EditableKind } from '../../../proto/schema/api/definitions.ts';
import { mayEdit } from '../data/rights.ts';
import { href } from '../route.ts';
import { kindLists } from '../text/names.ts';
import { forms } from './forms.ts';

export function listHref(kind: EditableKind): string {
  if (kind === 'receivers') return href('notifications');
  return href(kindLists[kind === 'targets' ? 'target' : 'job'].page);
}

/** Links to the forms of one kind, or to all forms. */
export function AddLinks({ kind }: { kind?: EditableKind }) {
  if (!mayEdit.value) return null;
  const offered = [...forms].filter(([, form]) => form.kind === (kind ?? form.kind));
  return (
    <div class="actions">
      {offered.map(([page, { noun }], at) => (
        <a key={page} class={at === 0 ? 'button primary' : 'button'} href={href('add', page)}>
          Add a {noun}
        </a>
      ))}
    </div>
  );
}
