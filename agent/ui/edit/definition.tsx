/** What an editor sees on the page of a website, a device or a cron job. */

import { useEffect, useState } from 'preact/hooks';
import type { ApiDefinition } from '../../../proto/schema/api/definitions.ts';
import type { ListedNode } from '../../../proto/schema/lists.ts';
import { usePolled } from '../data/polled.ts';
import { mayOperate } from '../data/rights.ts';
import { NodeActions } from '../parts/maintenance.tsx';
import { When } from '../parts/since.tsx';
import { href, navigate } from '../route.ts';
import { CopyBox } from './copy.tsx';
import { listHref } from './links.tsx';
import { base, definitionPath, justSaved, removeDefinition } from './requests.ts';
import { RemovalQuestion } from './who-is-told.tsx';

const everyMs = 10_000;

export const ownedByFile = 'This is defined in a file, so it cannot be changed on this page.';

type Part = 'definition' | 'crontab';

export function DefinitionActions({ node }: { node: ListedNode }) {
  const name = node.Name;
  const [answer] = usePolled<ApiDefinition>(definitionPath(name), everyMs, node.Maintenance);
  const [saved] = useState(justSaved.peek()?.Name === name ? justSaved.peek() : null);
  const [shown, show] = useState<Part | null>(saved && 'crontab');
  useEffect(() => {
    justSaved.value = null;
  }, []);
  // A node that was registered through the catalog's API has no definition.
  const found = typeof answer === 'object' ? answer : undefined;
  const toggle = (part: Part, label: string) => (
    <button
      type="button"
      class="link"
      aria-expanded={shown === part}
      onClick={() => show(shown === part ? null : part)}
    >
      {label}
    </button>
  );
  return (
    <>
      <NodeActions node={node} definition={found}>
        {found?.Owner === 'page' && (
          <a class="button" href={href('nodes', name, 'edit')}>
            Edit
          </a>
        )}
      </NodeActions>
      {found && (
        <p class="actions quiet">
          <span>{found.Owner === 'file' ? ownedByFile : <LastChange of={found} />}</span>
          {found.Owner === 'file' && toggle('definition', 'Show the definition')}
          {found.Crontab !== '' && toggle('crontab', 'Line for the crontab')}
        </p>
      )}
      {saved?.Warnings.map((text) => (
        <p key={text} class="banner warn" role="alert">
          {text}
        </p>
      ))}
      {shown === 'definition' && found && <CopyBox text={found.YAML} />}
      {shown === 'crontab' && found?.Crontab && <Crontab job={found} />}
    </>
  );
}

/** The button below the form of a definition, which asks before it removes. */
export function RemoveDefinition({ found }: { found: ApiDefinition }) {
  const [isAsking, setAsking] = useState(false);
  const title = String(found.Definition.title ?? found.Name);
  const remove = () => removeDefinition(found).then(() => navigate(listHref(found.Kind)));
  return (
    <>
      <div class="actions">
        <button type="button" aria-expanded={isAsking} onClick={() => setAsking(!isAsking)}>
          Remove …
        </button>
      </div>
      {isAsking && (
        <RemovalQuestion of={found} title={title} remove={remove}>
          rollcall will no longer monitor {title}
          {found.Kind === 'cron_jobs' && ', and its secret URL will stop working'}.
        </RemovalQuestion>
      )}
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

export function LastChange({
  of: { ChangedAt, ChangedBy },
}: {
  of: Pick<ApiDefinition, 'ChangedAt' | 'ChangedBy'>;
}) {
  return (
    <>
      Saved{ChangedBy && ` by ${ChangedBy}`} at <When ms={Date.parse(ChangedAt)} />
    </>
  );
}
