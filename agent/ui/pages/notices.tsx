/** The pages on which an editor posts, updates, ends and deletes the notices for customers. */

import type { ApiCustomerNotice, ApiCustomerNotices } from '../../../proto/schema/api/customer-notices.ts';
import { inPageOrder, labelOf, stateOf } from '../../../proto/status-page/notice-state.ts';
import { ActionButton } from '../action/action.tsx';
import { useFirst, usePolled } from '../data/polled.ts';
import { mayOperate } from '../data/rights.ts';
import { agentNowWallMs } from '../data/status.ts';
import { changeNotice, NoticeForm, noticesPath } from '../notices/form.tsx';
import { At } from '../parts/since.tsx';
import { Restricted } from '../parts/token-form.tsx';
import { Preview, PublicPort } from '../publishing/preview.tsx';
import { StatusSettings } from '../publishing/settings.tsx';
import { href } from '../route.ts';
import { NoticeCard } from '../status-page/notice.tsx';

const titles = new Map([
  [undefined, 'Status page'],
  ['preview', 'Preview of the status page'],
  ['settings', 'Edit the status page'],
  ['new', 'Post a notice'],
]);

/** `id` is a key of `titles`, or the id of the notice to update. */
export function Notices({ id }: { id: string | undefined }) {
  return (
    <Restricted
      title={titles.get(id) ?? 'Update a notice'}
      to={id === 'settings' ? 'an operator' : 'an editor'}
    >
      {id === 'settings' ? <StatusSettings /> : id === 'preview' ? <Preview /> : <Content key={id} id={id} />}
    </Restricted>
  );
}

function Content({ id }: { id: string | undefined }) {
  const [found] = usePolled<ApiCustomerNotices>(noticesPath);
  const first = useFirst(found);
  const shown = id === undefined ? found : first;
  if (typeof shown !== 'object') return <p role="status">{shown ?? 'Loading …'}</p>;
  const opened = shown.Notices.find(({ ID }) => ID === id);
  return (
    <>
      {shown.HasPage ? (
        <p class="quiet">A notice appears on the public status page and in its feed, without your name.</p>
      ) : (
        <NoPage />
      )}
      {id === undefined && <List notices={shown.Notices} />}
      {id === undefined && <PublicPort />}
      {id !== undefined && (opened || id === 'new' ? <NoticeForm opened={opened} /> : <p>It was deleted.</p>)}
    </>
  );
}

function NoPage() {
  return (
    <p class="banner warn">
      <strong>There is no status page, so customers see no notices</strong>, unless another agent has a page
      in its own files. To make one, an operator gives it a title, or chooses “Show on the status page” in the
      form of a website.
    </p>
  );
}

const ending = 'is shown as over, also in the feed.';
const deletion = 'disappears from the status page. Its title stays in the feed for a week.';

function List({ notices }: { notices: readonly ApiCustomerNotice[] }) {
  const nowWallMs = agentNowWallMs.value;
  const card = (notice: ApiCustomerNotice) => {
    const { ID, ChangedBy, Updated, Revision, Title } = notice;
    const button = (label: string, effect: string, changes: object | null) => (
      <ActionButton
        work={() => changeNotice(notice, changes)}
        version={Revision}
        question={() => ({ text: `“${Title}” ${effect}`, yes: `${changes ? 'End' : 'Delete'} the notice` })}
      >
        {label}
      </ActionButton>
    );
    return (
      <NoticeCard key={ID} notice={notice} nowWallMs={nowWallMs} heading="h2">
        <div class="actions">
          <a class="button" href={href('notices', ID)}>
            Update
          </a>
          {stateOf(notice, nowWallMs) === 'Ongoing' && button('End now', ending, { End: 'now' })}
          {button('Delete', deletion, null)}
          <span class="quiet">
            Saved{ChangedBy && ` by ${ChangedBy}`} at <At ms={Date.parse(Updated)} />
          </span>
        </div>
      </NoticeCard>
    );
  };
  return (
    <>
      <div class="actions">
        <a class="button primary" href={href('notices', 'new')}>
          Post a notice
        </a>
        <a class="button" href={href('notices', 'preview')}>
          Preview
        </a>
        {mayOperate.value && (
          <a class="button" href={href('notices', 'settings')}>
            Edit the status page
          </a>
        )}
      </div>
      {notices.length > 0 && <ol class="problems">{inPageOrder(notices, nowWallMs).map(card)}</ol>}
      <p class="quiet">
        {notices.length > 0 &&
          'To explain to customers how it ended, press Update, and then “Save and end now”. '}
        Notices from files are not listed here. Announced maintenance is under{' '}
        <a href={href('maintenance')}>Maintenance</a>.
      </p>
    </>
  );
}

/** For editors on the overview: the ongoing notices, so that none is forgotten, or else a link to post one. */
export function NoticeLinks({ hasProblems }: { hasProblems: boolean }) {
  const [found] = usePolled<ApiCustomerNotices>(noticesPath);
  if (typeof found !== 'object' || !found.HasPage) return null;
  const ongoing = found.Notices.filter((notice) => labelOf(notice, agentNowWallMs.value) === 'Ongoing');
  if (ongoing.length > 0) {
    return (
      <p class="banner notice">
        The status page says {ongoing.map(({ Title }) => `“${Title}”`).join(' and ')}.{' '}
        <a href={href('notices')}>Update or end</a>
      </p>
    );
  }
  if (!hasProblems) return null;
  return (
    <div class="actions">
      <a class="button" href={href('notices', 'new')}>
        Post a notice for customers
      </a>
    </div>
  );
}
