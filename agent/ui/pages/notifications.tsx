/**
 * The notifications page: the receivers, the silences, and the notifications that were sent or have failed.
 */

import type { ApiNotification, NotifyStatus } from '../../../proto/schema/api/notify.ts';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { countText } from '../../api/text/problems.ts';
import { request } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';
import { mayOperate } from '../data/rights.ts';
import { silences } from '../data/silences.ts';
import { CopyBox } from '../edit/copy.tsx';
import { ChangeButton } from '../parts/actions.tsx';
import { PlanButtons } from '../parts/maintenance.tsx';
import { EndSilence } from '../parts/silence-note.tsx';
import { When } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { href } from '../route.ts';
import { notificationLines, statusOf } from '../text/notification-lines.ts';
import { lengthText } from '../text/plans.ts';

const everyMs = 5_000;
const overviewEveryMs = 30_000;

const firstReceiver = `notify:
  receivers:
    - {name: ops, type: slack, url: "https://hooks.slack.com/services/T0000/B0000/XXXX"}`;

export function Notifications() {
  const [status, reload] = usePolled<NotifyStatus>('/v1/notify/status', everyMs);
  return (
    <>
      <h1 tabIndex={-1}>Notifications</h1>
      {typeof status === 'string' && <p class="quiet">They cannot be loaded: {status}</p>}
      {typeof status === 'object' && <ReceiverList status={status} reload={reload} />}
      <Silences />
      {typeof status === 'object' && status.Configured && <Latest recent={status.Recent} />}
    </>
  );
}

/**
 * Shows banners on the overview if there is no receiver, a receiver cannot be reached, or no route matches
 * `unrouted` open problems. Without a leader or the right to ask, the page says nothing about the receivers.
 */
export function NotificationBanners({ unrouted }: { unrouted: number }) {
  // The first receiver changes the count, so reading again ends the banner about receivers at the same time.
  const [status] = usePolled<NotifyStatus>('/v1/notify/status', overviewEveryMs, unrouted);
  if (status === undefined) return null;
  const { Configured = true, Receivers = [] } = typeof status === 'object' ? status : {};
  if (!Configured) {
    return (
      <p class="banner warn">
        <strong>Nobody is notified:</strong> there is no receiver, such as Slack or e-mail.{' '}
        <a href={href('notifications')}>Add a receiver</a>
      </p>
    );
  }
  return (
    <>
      {Receivers.filter(({ Reachable }) => !Reachable).map(({ Name, LastError }) => (
        <p key={Name} class="banner warn">
          <strong>
            <a href={href('notifications')}>{Name}</a> receives no notifications:
          </strong>{' '}
          {LastError}
        </p>
      ))}
      {unrouted > 0 && (
        <p class="banner warn">
          <strong>Nobody is notified of {countText(unrouted, 'open problem')}:</strong> no route matches now.
          Add one to <code>notify.routes</code>. Your first route replaces the default routes, so add one for
          critical problems too.
        </p>
      )}
    </>
  );
}

function ReceiverList({ status, reload }: { status: NotifyStatus; reload: () => void }) {
  const { Configured, Receivers } = status;
  if (!Configured) {
    return (
      <>
        <p class="banner warn">
          <strong>Nobody is notified:</strong> there is no receiver.
        </p>
        <p>
          On a server, save this as <code>notify.yaml</code>, with the URL of your own Slack webhook:
        </p>
        <CopyBox text={firstReceiver} />
        <p>Then apply the file, and send a test message:</p>
        <CopyBox text={'sudo rollcall apply notify.yaml\nsudo rollcall notify test ops'} />
        <p class="quiet">
          Other types are <code>email</code>, <code>teams</code>, <code>telegram</code>, <code>ntfy</code>,{' '}
          <code>pagerduty</code> and more.
        </p>
      </>
    );
  }
  const failed = Receivers.reduce((sum, { Failed }) => sum + Failed, 0);
  const retry = () => request('/v1/notify/retry', { method: 'PUT' }).then(reload);
  return (
    <>
      <ul class="checks receivers">
        {Receivers.map((receiver) => (
          <li key={receiver.Name} class={!receiver.Reachable ? 'bad' : 'good'}>
            <div class="what">
              <Status status={!receiver.Reachable ? 'failed' : 'passing'} short />
              <span class="name">{receiver.Name}</span>
              <span class="quiet">
                {receiver.Delivered} delivered, {receiver.Waiting} waiting, {receiver.Failed} failed
              </span>
            </div>
            {!receiver.Reachable && <div>{receiver.LastError}</div>}
          </li>
        ))}
      </ul>
      {failed > 0 && mayOperate.value && (
        <ChangeButton change={retry}>Send the failed ones again</ChangeButton>
      )}
    </>
  );
}

function Latest({ recent }: { recent: readonly ApiNotification[] }) {
  return (
    <section>
      <h2>Latest notifications</h2>
      {recent.length === 0 && <p class="quiet">Nothing was sent yet.</p>}
      <ol class="changes events">
        {notificationLines(recent).map(({ first: each, receivers }) => (
          <li key={`${each.Time} ${each.Receiver} ${each.Number} ${each.Title}`}>
            <Status status={statusOf(each)} label={each.Kind} short />
            <span>
              {each.Title} <span class="quiet">· to {receivers.toSorted().join(', ')}</span>
              {each.Result !== 'delivered' && <strong class="bad"> Not delivered: {each.Detail}</strong>}
            </span>
            <When ms={Date.parse(each.Time)} />
          </li>
        ))}
      </ol>
    </section>
  );
}

function Silences() {
  const shown = silences.value.filter(({ ActiveUntil, Next }) => ActiveUntil !== '' || Next !== '');
  return (
    <section>
      <h2>Silences</h2>
      {shown.length === 0 && (
        <p class="quiet">
          There are none. The page of each host, website, cron job, service and check has a button for it.
        </p>
      )}
      <ul class="changes">
        {shown.map((silence) => (
          <li key={silence.ID}>
            <Status status="maintenance" short />
            <span>
              <b>{describe(silence)}</b> {silence.Maintenance && 'in maintenance '}
              {silence.ActiveUntil === '' ? (
                <>
                  from <When ms={Date.parse(silence.Next)} isAhead />, {lengthText(silence)}
                </>
              ) : (
                <>
                  until <When ms={Date.parse(silence.ActiveUntil)} isAhead />
                </>
              )}{' '}
              <span class="quiet">
                by {silence.By}: {silence.Reason}
              </span>{' '}
              {silence.Maintenance ? (
                <PlanButtons plan={silence} />
              ) : (
                <EndSilence id={silence.ID}>
                  End<span class="hidden-text"> the silence of {describe(silence)}</span>
                </EndSilence>
              )}
            </span>
          </li>
        ))}
      </ul>
    </section>
  );
}

function describe({ Node, Title, Service, Check, Tag, Labels }: ApiSilence): string {
  const patterns = Object.entries({ '': Title ?? Node, service: Service, check: Check, tag: Tag, ...Labels });
  return patterns
    .filter(([, pattern]) => pattern !== '')
    .map(([name, pattern]) => `${name} ${pattern}`.trim())
    .join(', ');
}
