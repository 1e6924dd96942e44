/** What customers see on the status page. The preview shows it too. */
import type { ComponentChildren } from 'preact';
import type { Notice, StatusPage } from '../../../proto/schema/status-page.ts';
import { stateOf } from '../../../proto/status-page/notice-state.ts';
import { Uptime } from '../history/uptime.tsx';
import { Status } from '../parts/status.tsx';
import { formatFull } from '../text/time.ts';
import { headlineOf, shownStatus } from './headline.ts';
import { Linked } from './linked.tsx';
import { NoticeCard } from './notice.tsx';

const labels: Readonly<Record<string, string>> = {
  passing: 'Operational',
  degraded: 'Degraded',
  critical: 'Down',
  maintenance: 'Maintenance',
  unmonitored: 'Not monitored',
  '': 'Unknown',
};

const isInformation = ({ Kind }: Notice) => Kind === 'information';

interface Props {
  readonly page: StatusPage;
  readonly heading: 'h1' | 'h2';
  /** The end of the last line. */
  readonly children?: ComponentChildren;
}

export function Content({ page, heading: Heading, children }: Props) {
  const { Title, Description, Link, Logo, Time, Stale, Groups, Incidents } = page;
  const { tone, text } = headlineOf(page);
  const nowWallMs = Date.parse(Time);
  const past = Incidents.filter((notice) => stateOf(notice, nowWallMs) === 'Resolved');
  return (
    <>
      <div class="masthead">
        {Logo && <img class="logo" src={Logo} alt="" />}
        <Heading>{Title}</Heading>
        {Link && (
          <a href={Link} rel="noreferrer">
            {new URL(Link).hostname}
          </a>
        )}
      </div>
      {Description && (
        <p class="note">
          <Linked text={Description} />
        </p>
      )}
      <p class={`banner headline ${tone}`} role="status">
        <strong>{text}</strong>
      </p>
      <Notes
        title="Notices"
        notices={Incidents.filter((notice) => !past.includes(notice)).sort(
          (a, b) => Number(isInformation(a)) - Number(isInformation(b)),
        )}
        nowWallMs={nowWallMs}
      />
      {Groups.map((group, at) => (
        <Group key={at} group={group} isStale={Stale} />
      ))}
      <Notes
        title="Past incidents"
        notices={past.filter((notice) => !isInformation(notice))}
        nowWallMs={nowWallMs}
      />
      <p class="freshness">
        Updated {formatFull(nowWallMs)}. Days are in the time zone {page.Timezone}. {children}
      </p>
    </>
  );
}

function Group({ group, isStale }: { group: StatusPage['Groups'][number]; isStale: boolean }) {
  return (
    <section>
      <h2>{group.Name}</h2>
      <ul class="checks">
        {group.Services.map((service, at) => {
          const status = isStale ? '' : shownStatus(service);
          return (
            <li key={at}>
              <div class="title">
                <h3>{service.Name}</h3>
                <Status status={status} label={labels[status] ?? status} />
              </div>
              {service.Spans.length > 0 && <Uptime days={service.Days} />}
            </li>
          );
        })}
      </ul>
    </section>
  );
}

function Notes({
  title,
  notices,
  nowWallMs,
}: {
  title: string;
  notices: readonly Notice[];
  nowWallMs: number;
}) {
  if (notices.length === 0) return null;
  return (
    <section>
      <h2>{title}</h2>
      <ol class="problems">
        {notices.map((notice) => (
          <NoticeCard key={notice.ID} notice={notice} nowWallMs={nowWallMs} heading="h3" />
        ))}
      </ol>
    </section>
  );
}
