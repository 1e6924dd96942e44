/** `/v1/notify/test`: lets the leader send a sample, because the secrets of applied receivers do not leave the servers. */
import { ExpectedError } from '../../../proto/errors.ts';
import { lazyImport } from '../../../proto/lazy-import.ts';
import { json } from '../response.ts';
import { defineRoutes } from '../route.ts';

const schemas = lazyImport(() => import('./sample-schemas.ts'));
/** Longer than the 20 s for which the leader waits for the receiver. */
const timeoutMs = 25_000;

export const sampleRoutes = defineRoutes(schemas, {
  'PUT /v1/notify/test': {
    access: 'operator:write',
    handler: async (request, { rpc }) => {
      const severity = request.get('severity') || 'warning';
      if (severity !== 'critical' && severity !== 'warning' && severity !== 'info')
        throw new ExpectedError('BAD_REQUEST', 'Invalid severity: must be critical, warning or info');
      const params = {
        receiver: request.get('receiver'),
        resolve: request.flag('resolve'),
        by: request.get('by'),
      };
      return json((await rpc.call('notify.test', { ...params, severity }, { timeoutMs })).results);
    },
  },
});
