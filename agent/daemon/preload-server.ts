/**
 * Loads and compiles the code that would otherwise make a server's first request of some kinds slow. Client agents load such code
 * on demand, to save memory.
 */
import { Calendar } from '../../proto/text/period.ts';
import { compileCommand } from '../../server/consensus/command-schemas.ts';
import { paramsSchemaOf } from '../../server/rpc/dispatch.ts';
import { methods } from '../../server/rpc/methods/index.ts';
import type { AgentConfig } from '../config/agent-config.ts';

export async function preloadServer({ statusPage }: AgentConfig): Promise<void> {
  await Promise.all([
    import('../dns/responder.ts'),
    import('../http/consul/acl-bodies.ts'),
    import('../http/consul/acl-login-bodies.ts'),
    import('../http/consul/agent-checks-schemas.ts'),
    import('../http/consul/agent-services-schemas.ts'),
    import('../http/consul/catalog-register-schemas.ts'),
    import('../http/consul/kv-schemas.ts'),
    import('../http/consul/session-schemas.ts'),
    import('../http/decode-body.ts'),
  ]);
  for (const name of ['catalog.query', 'catalog.indexes', 'catalog.versions', 'catalog.write'] as const)
    paramsSchemaOf({ name, params: methods[name].params });
  for (const kind of ['catalog.register', 'notify.save']) compileCommand(kind);
  // The first calendar loads the time zone data.
  if (statusPage !== null) new Calendar(statusPage.timezone);
}
