/** What an editor sees on the page of a website, a device or a cron job. */

import { useState } from 'preact/hooks';
import type { ApiDefinition, ApiDefinitionSummary } from '../../../proto/schema/api/definitions.ts';
import type { ListedNode } from '../../../proto/schema/lists.ts';
import { ActionButton } from '../action/action.tsx';
import { useSharedAddress } from '../data/notify-status.ts';
import { usePolled } from '../data/polled.ts';
import { mayEdit, mayOperate } from '../data/rights.ts';
import { Fact } from '../parts/about.tsx';
import { NodeActions } from '../parts/maintenance.tsx';
import { When } from '../parts/since.tsx';
import { href, navigate } from '../route.ts';
import { isLocalUrl } from '../text/addresses.ts';
import { CopyBox } from './copy.tsx';
import { textOf } from './draft.ts';
import { requiredTextField } from './forms.ts';
import { listHref } from './links.tsx';
import { base, definitionPath, removeDefinition, useJustSaved } from './requests.ts';
import { removalQuestion, Sentences } from './who-is-told.tsx';

export const ownedByFile = 'This is defined in a file, so it cannot be changed on this page.';

export function DefinitionActions({ node }: { node: ListedNode }) {
  const name = node.Name;
  const [, found] = usePolled<ApiDefinition>(definitionPath(name));
  const saved = useJustSaved();
  const [showsCrontab, showCrontab] = useState(saved !== null);
  return (
    <>
      <NodeActions node={node} definition={found}>
        {found?.Owner === 'page' && !found.Protected && (
          <a class="button" href={href('nodes', name, 'edit')}>
            Edit
          </a>
        )}
        {(found?.Owner === 'file' || found?.Protected) && (
          <button type="button" disabled title={found.Owner === 'file' ? ownedByFile : found.Protected}>
            {found.Owner === 'file' ? 'Defined in a file' : 'Only an operator can edit it'}
          </button>
        )}
        {found?.Crontab && (
          <button type="button" aria-expanded={showsCrontab} onClick={() => showCrontab(!showsCrontab)}>
            Line for the crontab
          </button>
        )}
      </NodeActions>
      <Sentences texts={saved?.Warnings ?? []} class="banner warn" />
      {showsCrontab && found?.Crontab && <Crontab job={found} />}
    </>
  );
}

export function RequiredText({ name }: { name: string }) {
  const [, found] = usePolled<ApiDefinition>(definitionPath(name));
  const text = found && textOf(requiredTextField, found.Definition);
  return text ? <Fact name="Must contain">“{text}”</Fact> : null;
}

/** Says how a website, a device or a cron job is stored. Only editors may read more than the name. */
export function DefinitionDetails({ name }: { name: string }) {
  return (
    <section class="quiet">
      Name in files and commands: <code>{name}</code>
      {mayEdit.value && <Origin name={name} />}
    </section>
  );
}

function Origin({ name }: { name: string }) {
  const [found] = usePolled<ApiDefinition>(definitionPath(name));
  if (typeof found !== 'object') return null;
  if (found.Owner === 'page') return <LastChange of={found} />;
  return (
    <details>
      <summary>Show the definition</summary>
      <p>{ownedByFile}</p>
      <CopyBox text={found.YAML} />
    </details>
  );
}

/** The button below the form of a definition, which asks before it removes. */
export function RemoveDefinition({ opened, newest }: Record<'opened' | 'newest', ApiDefinition>) {
  // After a conflict, the user knows of the newer version.
  const [wasTried, setTried] = useState(false);
  const found = wasTried ? newest : opened;
  const title = String(found.Definition.title ?? found.Name);
  const url = found.Kind === 'cron_jobs' ? ', and its secret URL will stop working' : '';
  const effect = `rollcall will no longer monitor ${title}${url}. Its own silences and planned maintenance end.`;
  const remove = () =>
    removeDefinition(found)
      .then(() => () => navigate(listHref(found.Kind)))
      .finally(() => setTried(true));
  return (
    <div class="actions">
      <ActionButton work={remove} question={() => removalQuestion(found, title, effect)}>
        Remove
      </ActionButton>
    </div>
  );
}

function Crontab({ job }: { job: ApiDefinition }) {
  const address = useSharedAddress();
  return (
    <>
      <p>
        On the computer that runs the job, add this line with <code>crontab -e</code>, and replace the words
        in capitals. Keep the URL secret. {!mayOperate.value && 'Other editors cannot see it.'}
      </p>
      {isLocalUrl(address) && (
        <p class="banner warn">
          Another computer cannot report to {address}. Replace it there, or first set{' '}
          <a href={href('notifications')}>Link in messages</a>.
        </p>
      )}
      <CopyBox text={job.Crontab.replace(base, () => address)} />
      <p>If rollcall is not installed there, append this to the job's present line instead:</p>
      <CopyBox
        text={`; curl -fsS -m 10 --retry 5 --retry-connrefused -o /dev/null ${address}${job.PingPath}/$?`}
      />
    </>
  );
}

export function LastChange({ of: { ChangedAt, ChangedBy } }: { of: ApiDefinitionSummary }) {
  return (
    <div class="quiet">
      Saved{ChangedBy && ` by ${ChangedBy}`} at <When ms={Date.parse(ChangedAt)} />
    </div>
  );
}
