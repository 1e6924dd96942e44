/** The pages that add and change a website, a device or a cron job. */

import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ApiDefinition } from '../../../proto/schema/api/definitions.ts';
import { isReadOnly, request } from '../data/api.ts';
import { useList } from '../data/lists.ts';
import { mayEdit, rights } from '../data/rights.ts';
import { ownedByFile, RemoveDefinition } from '../edit/definition.tsx';
import { formOf } from '../edit/draft.ts';
import { DefinitionForm } from '../edit/form.tsx';
import type { Form } from '../edit/forms.ts';
import { receiverForm } from '../edit/receiver-forms.ts';
import { definitionPath } from '../edit/requests.ts';
import { useTabTitle } from '../title.ts';

export function AddPage({ form }: { form: Form }) {
  return (
    <ForEditors title={`Add a ${form.noun}`}>
      <DefinitionForm form={form} />
    </ForEditors>
  );
}

export function EditPage({ name }: { name: string }) {
  const title = `Edit ${useList('nodes', { node: name })?.Rows[0]?.Title ?? name}`;
  useTabTitle(title);
  return (
    <ForEditors title={title}>
      <StoredForm name={name} />
    </ForEditors>
  );
}

function ForEditors({ title, children }: { title: string; children: ComponentChildren }) {
  return (
    <>
      <h1 tabIndex={-1}>{title}</h1>
      {mayEdit.value
        ? children
        : rights.value && (
            <p>Only an editor can do this{isReadOnly.value && ", at the page's main address"}.</p>
          )}
    </>
  );
}

/** Reads the definition only once, so that saving notices every change that the user has not seen. */
export function StoredForm({ name, kind }: { name: string; kind?: 'receivers' }) {
  const [found, setFound] = useState<ApiDefinition | string>('Loading …');
  useEffect(() => {
    request<ApiDefinition>(definitionPath(name, kind)).then(setFound, (error: Error) =>
      setFound(error.message),
    );
  }, [name]);
  if (typeof found === 'string') return <p>{found}</p>;
  if (found.Owner === 'file') return <p>{ownedByFile}</p>;
  const form = kind
    ? receiverForm(String(found.Definition.type), false)
    : formOf(found.Kind, found.Definition);
  return (
    <>
      <DefinitionForm form={form} opened={found} />
      {!kind && <RemoveDefinition found={found} />}
    </>
  );
}
