/**
 * The notifications page: the receivers, the silences, and the notifications that were sent or have failed.
 */

import type { ApiNotification, NotifyStatus } from '../../../proto/schema/api/notify.ts';
import { countText } from '../../api/text/problems.ts';
import { usePolled } from '../data/polled.ts';
import { mayOperate } from '../data/rights.ts';
import { scopeOf } from '../data/silence-match.ts';
import { silences } from '../data/silences.ts';
import { Heartbeat } from '../edit/heartbeat.tsx';
import { MessageSettingsForm } from '../edit/message-settings.tsx';
import { Sentences } from '../edit/who-is-told.tsx';
import { EndSilence } from '../parts/silence-note.tsx';
import { When } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { StillToSetUp } from '../parts/still-to-set-up.tsx';
import { href } from '../route.ts';
import { notificationLines, statusOf } from '../text/notification-lines.ts';
import { lengthText } from '../text/plans.ts';
import { ReceiverList } from './receivers.tsx';

const overviewEveryMs = 30_000;

export function Notifications() {
  const [status, last] = usePolled<NotifyStatus>('/v1/notify/status');
  return (
    <>
      <h1 tabIndex={-1}>Notifications</h1>
      {typeof status === 'string' && <p class="quiet">They cannot be loaded: {status}</p>}
      {typeof status === 'object' && <ReceiverList status={status} />}
      {last?.Settings && mayOperate.value && <MessageSettingsForm settings={last.Settings} />}
      {last && mayOperate.value && <Heartbeat status={last} />}
      <Silences />
      {typeof status === 'object' && status.Configured && <Latest recent={status.Recent} />}
    </>
  );
}

/**
 * Shows banners on the overview if something is still to set up, a receiver cannot be reached, or no route matches
 * `unrouted` open problems. Without a leader or the right to ask, the page says nothing about the receivers.
 * A receiver whose failure is among the check names in `cards` needs no banner.
 */
export function NotificationBanners({ unrouted, cards }: { unrouted: number; cards: string[] | undefined }) {
  // The count and the cards change together with the receivers, so the banners are as fresh as they are.
  const [status] = usePolled<NotifyStatus>(
    '/v1/notify/status',
    overviewEveryMs,
    `${unrouted} ${cards?.length}`,
  );
  if (status === undefined) return null;
  const known = typeof status === 'object' ? status : undefined;
  const { Configured = true, Receivers = [], Unnotified = [], HeartbeatError } = known ?? {};
  return (
    <>
      {known && <StillToSetUp status={known} />}
      {Receivers.filter(({ Name, Reachable }) => !Reachable && !cards?.includes(`Delivery to ${Name}`)).map(
        ({ Name, LastError }) => (
          <p key={Name} class="banner warn">
            <strong>
              <a href={href('notifications')}>{Name}</a> gets no messages:
            </strong>{' '}
            {LastError}
          </p>
        ),
      )}
      {HeartbeatError && (
        <p class="banner warn">
          <a href={href('notifications')}>Heartbeat</a>: {HeartbeatError}
        </p>
      )}
      <Sentences texts={Unnotified} class="banner warn" />
      {!Configured && unrouted > 0 && (
        <p class="banner warn">
          Nobody is notified of {countText(unrouted, 'open problem')}: there is no receiver.
        </p>
      )}
      {Configured && unrouted > 0 && (
        <p class="banner warn">
          <strong>Nobody is notified of {countText(unrouted, 'open problem')}:</strong> no route matches now.
          Turn on a receiver in the form of the website, device or cron job, or “Gets everything” for{' '}
          <a href={href('notifications')}>a receiver</a>.
        </p>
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
  const shown = silences.value?.filter(
    ({ Maintenance, ActiveUntil, Next }) => !Maintenance && (ActiveUntil || Next),
  );
  return (
    <section>
      <h2>Silences</h2>
      <p class="quiet">
        {shown?.length === 0 &&
          'There are none. The page of each host, website, cron job, service and check has a button for it. '}
        Planned work is under <a href={href('maintenance')}>Maintenance</a>.
      </p>
      <ul class="changes">
        {shown?.map((silence) => (
          <li key={silence.ID}>
            <Status status="maintenance" short />
            <span>
              <b>{scopeOf(silence)}</b>{' '}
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
              <EndSilence silence={silence} of={`the silence of ${scopeOf(silence)}`}>
                End
              </EndSilence>
            </span>
          </li>
        ))}
      </ul>
    </section>
  );
}
