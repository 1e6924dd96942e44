/** How old the data is, and what is wrong with the agent or the servers. */
import { durationText } from '../../../proto/time/duration.ts';
import { isProxySessionOver, isTokenUnknown } from '../data/api.ts';
import { isStale, isWaking, lastEventWallMs, loadError } from '../data/live.ts';
import {
  heardWallMs,
  isLost,
  leaderSeenWallMs,
  nowWallMs,
  otherPages,
  status,
  trouble,
} from '../data/status.ts';
import { href } from '../route.ts';
import { formatClock, formatTime } from '../text/time.ts';

export function TroubleBanner() {
  if (isProxySessionOver.value) return <ProxySessionBanner />;
  const waking = {
    kind: 'no leader',
    title: 'Loading the current state',
    text: 'Everything below may be old.',
  };
  const found = trouble.value ?? (isWaking.value ? waking : null);
  if (found === null) {
    // The login screen explains an unknown token.
    return loadError.value === '' || isTokenUnknown.value ? null : (
      <div class="banner warn" role="alert">
        <strong>The current state cannot be loaded:</strong> <span>{loadError}</span>
      </div>
    );
  }
  const pages = otherPages.value.filter(({ url }) => !url.startsWith(location.origin));
  return (
    <aside aria-label="Connection" class={`banner ${found.kind === 'no leader' ? 'warn' : 'bad'}`}>
      {/* The age is outside of the alert, or screen readers would repeat it every second. */}
      <div role="alert">
        <strong>{found.title}.</strong> <span>{found.text}</span>
      </div>
      <DataAge />
      {(found.kind === 'agent gone' || status.value?.Error !== '') && pages.length > 0 && (
        <p>
          Pages of other agents:{' '}
          {pages.map(({ name, url }) => (
            <a key={name} href={url + location.pathname.slice(href().length) + location.search}>
              {name}
            </a>
          ))}
        </p>
      )}
    </aside>
  );
}

function ProxySessionBanner() {
  return (
    <aside aria-label="Connection" class="banner bad">
      <div role="alert">
        <strong>Your session has expired.</strong> <span>This page is no longer updated.</span>
      </div>
      <DataAge />
      <button type="button" onClick={() => location.reload()}>
        Reload and sign in
      </button>
    </aside>
  );
}

function DataAge() {
  // If the page has never seen a leader, the time of the last event is its best estimate of the data's age.
  const ms = leaderSeenWallMs.value || lastEventWallMs.value;
  if (Number.isNaN(ms)) return null;
  return (
    <p>
      Data of {formatTime(ms, nowWallMs.value)}, {durationText(nowWallMs.value - ms)} ago.
    </p>
  );
}

/** The footer line that says how old the data is, and which agent and server it came from. */
export function Freshness() {
  const { Agent = '', ConnectedTo = '', Leader = '' } = status.value ?? {};
  // Show nothing for stale data, because the banner already gives its age.
  if (status.value === null || isStale.value) return null;
  return (
    <p class={isLost.value ? 'freshness bad' : 'freshness'}>
      Data of {formatClock(heardWallMs.value)}, {durationText(nowWallMs.value - heardWallMs.value)} ago, from{' '}
      {Agent}
      {ConnectedTo === '' ? '' : ` by way of ${ConnectedTo}`}. Leader: {Leader || 'none'}.
    </p>
  );
}
