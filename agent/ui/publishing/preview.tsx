/** Shows editors what customers see, and where they see it. */
import type { StatusPage } from '../../../proto/schema/status-page.ts';
import { useSharedAddress } from '../data/notify-status.ts';
import { usePolled } from '../data/polled.ts';
import { mayOperate } from '../data/rights.ts';
import { CopyBox } from '../edit/copy.tsx';
import { href } from '../route.ts';
import { Content } from '../status-page/content.tsx';
import { isLocalUrl } from '../text/addresses.ts';
import { useStatusSettings } from './requests.ts';

/** The answer contains the logo, and the servers compute it for each request. */
const everyMs = 300_000;

export function Preview() {
  const [page] = usePolled<StatusPage>('/v1/status/preview', everyMs);
  return (
    <>
      <div class="actions">
        {mayOperate.value && (
          <a class="button" href={href('notices', 'settings')}>
            Edit the status page
          </a>
        )}
        <a href={href('notices')}>Notices</a>
      </div>
      {typeof page === 'object' ? (
        <div class="public preview">
          <Content page={page} heading="h2" />
        </div>
      ) : (
        <p role="status">{page ?? 'Loading …'}</p>
      )}
      <PublicPort />
    </>
  );
}

export function PublicPort() {
  const [settings] = useStatusSettings();
  const address = useSharedAddress();
  if (typeof settings !== 'object') return null;
  const { Port, OnlyLoopback } = settings;
  return (
    <section class="definition">
      <h2>Where customers see it</h2>
      {Port === 0 ? (
        <>
          <p>
            This agent does not serve the status page yet. To open its port, save this line as{' '}
            <code>/etc/rollcall.d/status-port.yaml</code>, and run{' '}
            <code>sudo systemctl restart rollcall</code>:
          </p>
          <CopyBox text="{ports: {status_page: 8081}}" />
          <p>
            The port has no TLS and listens only on loopback. Let a reverse proxy such as Caddy forward to it.
          </p>
        </>
      ) : OnlyLoopback ? (
        <p>
          This agent serves it on port {Port}, but only to its own host, as for a reverse proxy.{' '}
          <code>{'addresses: {status_page: 0.0.0.0}'}</code> opens the port to everybody, without TLS.
        </p>
      ) : isLocalUrl(address) ? (
        <p>Customers open port {Port} at the public name or address of this agent's host.</p>
      ) : (
        <p>
          <a href={`http://${new URL(address).hostname}:${Port}/`}>
            Open the status page (port {Port} of this agent)
          </a>
        </p>
      )}
    </section>
  );
}
