/** What an editor sees on the page of a website, a device or a cron job. */

import { useEffect, useState } from 'preact/hooks';
import type { ApiDefinition } from '../../../proto/schema/api/definitions.ts';
import { stillPublishedText } from '../../../proto/text/published-nodes.ts';
import { reload } from '../data/live.ts';
import { usePolled } from '../data/polled.ts';
import { mayOperate } from '../data/rights.ts';
import { When } from '../parts/since.tsx';
import { href, navigate } from '../route.ts';
import { CopyBox } from './copy.tsx';
import { listHref } from './links.tsx';
import { base, definitionPath, justSaved, removeDefinition, setPaused } from './requests.ts';

const everyMs = 10_000;

export const ownedByFile = 'This is defined in a file, so it cannot be changed on this page.';

type Part = 'remove' | 'definition' | 'copy' | 'crontab';

/** The definition is read again when `version` changes. */
export function DefinitionActions({ name, version }: { name: string; version: unknown }) {
  const [found, readAgain] = usePolled<ApiDefinition>(definitionPath(name), everyMs, version);
  const [saved] = useState(justSaved.peek()?.Name === name ? justSaved.peek() : null);
  const [shown, show] = useState<Part | null>(saved && 'crontab');
  const [error, setError] = useState('');
  useEffect(() => {
    justSaved.value = null;
  }, []);
  // A node that was registered through the catalog's API has no definition.
  if (typeof found !== 'object') return null;

  const attempt = async (work: Promise<void>) => {
    setError('');
    await work.catch(({ message }: Error) => setError(`That failed: ${message}`));
    readAgain();
    reload();
  };
  const title = String(found.Definition.title ?? name);
  const remove = () => attempt(removeDefinition(found).then(() => navigate(listHref(found.Kind))));
  const toggle = (part: Part, label: string) => (
    <button type="button" aria-expanded={shown === part} onClick={() => show(shown === part ? null : part)}>
      {label}
    </button>
  );
  return (
    <>
      <div class="actions">
        {found.Owner === 'file' ? (
          toggle('definition', 'Show the definition')
        ) : (
          <>
            <a class="button" href={href('nodes', name, 'edit')}>
              Edit
            </a>
            <button type="button" onClick={() => attempt(setPaused(name, !found.Paused))}>
              {found.Paused ? 'Resume' : 'Pause'}
            </button>
            {toggle('remove', 'Remove …')}
          </>
        )}
        {toggle('copy', 'Copy as YAML')}
        {found.Crontab !== '' && toggle('crontab', 'Line for the crontab')}
        <span class="quiet">{found.Owner === 'file' ? ownedByFile : <LastChange of={found} />}</span>
      </div>
      {[error, ...(saved?.Warnings ?? [])].filter(Boolean).map((text) => (
        <p key={text} class="banner warn" role="alert">
          {text}
        </p>
      ))}
      {shown === 'remove' && (
        <p class="banner bad actions">
          rollcall will no longer monitor {title}
          {found.Kind === 'cron_jobs' && ', and its secret URL will stop working'}.
          {found.Published && ` Note that ${stillPublishedText(name)}.`}
          <button type="button" onClick={remove}>
            Remove {title}
          </button>
        </p>
      )}
      {shown === 'definition' && <CopyBox text={found.YAML} />}
      {shown === 'copy' && <CopyBox text={found.YAML} copiesAtOnce />}
      {shown === 'crontab' && found.Crontab !== '' && <Crontab job={found} />}
    </>
  );
}

function Crontab({ job }: { job: ApiDefinition }) {
  return (
    <>
      <p>
        On the computer that runs the job, add this line with <code>crontab -e</code>, and replace the words
        in capitals. Keep the URL secret. {!mayOperate.value && 'Other editors cannot see it.'}
      </p>
      <CopyBox text={job.Crontab} />
      <p>If rollcall is not installed there, append this to the job's present line instead:</p>
      <CopyBox
        text={`; curl -fsS -m 10 --retry 5 --retry-connrefused -o /dev/null ${base}${job.PingPath}/$?`}
      />
    </>
  );
}

function LastChange({ of: { ChangedAt, ChangedBy } }: { of: ApiDefinition }) {
  return (
    <>
      Saved{ChangedBy && ` by ${ChangedBy}`} at <When ms={Date.parse(ChangedAt)} />
    </>
  );
}
