/** The public status page at `/status`. It reads only `/v1/status/page`. */
import { render } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { Incident, StatusPage } from '../../../proto/schema/status-page.ts';
import { stateOf } from '../../../proto/text/incident-state.ts';
import { usePolled } from '../data/polled.ts';
import { Uptime } from '../history/uptime.tsx';
import { Status } from '../parts/status.tsx';
import { formatFull } from '../text/time.ts';
import { headlineOf, shownStatus } from './headline.ts';
import { IncidentCard } from './incident.tsx';

const everyMs = 10_000;
const labels: Readonly<Record<string, string>> = {
  passing: 'Operational',
  degraded: 'Degraded',
  critical: 'Down',
  maintenance: 'Maintenance',
  unmonitored: 'Not monitored',
  '': 'Unknown',
};

function Page() {
  const [found] = usePolled<StatusPage>('/v1/status/page', everyMs);
  // Keep the last response, so that the incident notes stay visible while the agent does not respond.
  const last = useRef<StatusPage | null>(null);
  if (typeof found === 'object') last.current = found;
  if (last.current === null)
    return <h1>{found === undefined ? 'Loading …' : 'The status cannot be loaded'}</h1>;
  return <Content page={typeof found === 'object' ? found : { ...last.current, Stale: true }} />;
}

function Content({ page }: { page: StatusPage }) {
  const { Title, Time, Stale, Groups, Incidents } = page;
  const { tone, text } = headlineOf(page);
  const nowWallMs = Date.parse(Time);
  const past = Incidents.filter((incident) => stateOf(incident, nowWallMs) === 'Resolved');
  useEffect(() => {
    document.title = `${Title}: ${text}`;
  }, [Title, text]);
  return (
    <>
      <h1>{Title}</h1>
      <p class={`banner headline ${tone}`} role="status">
        <strong>{text}</strong>
      </p>
      <p class="freshness">
        Updated {formatFull(nowWallMs)}. Days are in the time zone {page.Timezone}.{' '}
        <a href="feed.atom">Subscribe (Atom feed)</a>
      </p>
      <Notes
        title="Notices"
        incidents={Incidents.filter((incident) => !past.includes(incident))}
        nowWallMs={nowWallMs}
      />
      {Groups.map((group) => (
        <Group key={group.Name} group={group} isStale={Stale} />
      ))}
      <Notes title="Past incidents" incidents={past} nowWallMs={nowWallMs} />
    </>
  );
}

function Group({ group, isStale }: { group: StatusPage['Groups'][number]; isStale: boolean }) {
  return (
    <section>
      <h2>{group.Name}</h2>
      <ul class="checks">
        {group.Services.map((service) => {
          const status = isStale ? '' : shownStatus(service);
          return (
            <li key={service.Name}>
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
  incidents,
  nowWallMs,
}: {
  title: string;
  incidents: readonly Incident[];
  nowWallMs: number;
}) {
  if (incidents.length === 0) return null;
  return (
    <section>
      <h2>{title}</h2>
      <ol class="problems">
        {incidents.map((incident) => (
          <IncidentCard key={incident.ID} incident={incident} nowWallMs={nowWallMs} heading="h3" />
        ))}
      </ol>
    </section>
  );
}

render(
  <main class="public">
    <Page />
  </main>,
  document.getElementById('page')!,
);
