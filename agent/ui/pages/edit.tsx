/** The pages that add and change a website, a device or a cron job. */

import type { ApiDefinition } from '../../../proto/schema/api/definitions.ts';
import { useList } from '../data/lists.ts';
import { useFirst, usePolled } from '../data/polled.ts';
import { ownedByFile, RemoveDefinition } from '../edit/definition.tsx';
import { formOf } from '../edit/draft.ts';
import { DefinitionForm } from '../edit/form.tsx';
import type { Form } from '../edit/forms.ts';
import { receiverForm } from '../edit/receiver-forms.ts';
import { definitionPath } from '../edit/requests.ts';
import { Sentences } from '../edit/who-is-told.tsx';
import { Restricted } from '../parts/token-form.tsx';
import { useShownNode } from '../route.ts';

export function AddPage({ form }: { form: Form }) {
  return (
    <Restricted to="an editor" title={`Add a ${form.noun}`}>
      <DefinitionForm form={form} />
    </Restricted>
  );
}

export function EditPage({ name }: { name: string }) {
  const title = `Edit ${useList('nodes', { node: name })?.Rows[0]?.Title ?? name}`;
  useShownNode(title);
  return (
    <Restricted to="an editor" title={title}>
      <StoredForm name={name} />
    </Restricted>
  );
}

export function StoredForm({ name, kind }: { name: string; kind?: 'receivers' }) {
  const [answer, newest] = usePolled<ApiDefinition>(definitionPath(name, kind));
  const found = useFirst(answer);
  if (typeof found !== 'object') return <p>{found ?? 'Loading …'}</p>;
  if (found.Owner === 'file') return <p>{ownedByFile}</p>;
  if (found.Protected) return <Sentences texts={[found.Protected]} />;
  const form = kind
    ? receiverForm(String(found.Definition.type), false)
    : formOf(found.Kind, found.Definition);
  return (
    <>
      <DefinitionForm form={form} opened={found} />
      {!kind && <RemoveDefinition opened={found} newest={newest!} />}
    </>
  );
}
