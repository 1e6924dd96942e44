/** The public status page at `/status`. It reads only `/v1/status/page`. */
import { render } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { StatusPage } from '../../../proto/schema/status-page.ts';
import { usePolled } from '../data/polled.ts';
import { Content } from './content.tsx';
import { headlineOf } from './headline.ts';

const everyMs = 10_000;

function Page() {
  const [found] = usePolled<StatusPage>('/v1/status/page', everyMs);
  // Keep the last response, so that the incident notes stay visible while the agent does not respond.
  const last = useRef<StatusPage | null>(null);
  if (typeof found === 'object') last.current = found;
  const page = typeof found === 'object' ? found : last.current && { ...last.current, Stale: true };
  const title = page === null ? 'Status' : `${page.Title}: ${headlineOf(page).text}`;
  useEffect(() => {
    document.title = title;
  }, [title]);
  if (page === null) return <h1>{found === undefined ? 'Loading …' : 'The status cannot be loaded'}</h1>;
  return (
    <Content page={page} heading="h1">
      <a href="feed.atom">Subscribe (Atom feed)</a>
    </Content>
  );
}

render(
  <main class="public">
    <Page />
  </main>,
  document.getElementById('page')!,
);
