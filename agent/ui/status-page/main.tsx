/** The public status page at `/status`. It reads only `/v1/status/page`. */
import { render } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { percentDecoded } from '../../../proto/parse/percent-decoded.ts';
import type { StatusPage } from '../../../proto/schema/status-page.ts';
import { usePolled } from '../data/polled.ts';
import { Content } from './content.tsx';
import { headlineOf } from './headline.ts';

function Page() {
  const [found, last] = usePolled<StatusPage>('/v1/status/page');
  // The notices stay visible while the agent does not respond.
  const page = typeof found === 'object' ? found : last && { ...last, Stale: true };
  const title = page === undefined ? 'Status' : `${page.Title}: ${headlineOf(page).text}`;
  useEffect(() => {
    document.title = title;
  }, [title]);
  // A link of the feed names a notice, which was not there when the browser looked for it.
  const hasScrolled = useRef(false);
  useEffect(() => {
    const notice = document.getElementById(percentDecoded(location.hash.slice(1)));
    if (notice === null || hasScrolled.current) return;
    hasScrolled.current = true;
    notice.scrollIntoView();
  });
  if (page === undefined) return <h1>{found === undefined ? 'Loading …' : 'The status cannot be loaded'}</h1>;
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
