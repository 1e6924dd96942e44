/** The routes with which the web page edits and previews the status page. */
import { readPermissions, requireDefinitionsRead, requireEditing } from '../../../../proto/acl/editor.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { isLoopback } from '../../../../proto/parse/address.ts';
import { editablePageKeys } from '../../../../proto/schema/constants.ts';
import type { AppliedPage } from '../../../../proto/schema/status-page-settings.ts';
import { by, forEditors } from '../applied/definitions.ts';
import { decodeJsonBody } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { previewPage } from './status-page.ts';

export const statusSettingsRoutes = defineRoutes(
  () => import('../../../../proto/schema/api/status-settings.ts'),
  {
    'GET /v1/status/settings': {
      summary: 'Returns the settings and the entries of the status page, and who owns them.',
      access: { inHandler: readPermissions },
      answer: 'statusSettings',
      handler: async (request: ApiRequest, context: RouteContext) => {
        requireDefinitionsRead(request.access);
        return json(await readSettings(context));
      },
    },
    'PUT /v1/status/settings': {
      summary:
        'Changes keys of the status page, which then belong to the web page. Status 409 means that a key belongs to a file, or no longer has its value in `Seen`.',
      access: 'operator:write',
      query: { by },
      body: 'statusSettingsInput',
      answer: 'boolean',
      handler: async (request: ApiRequest, context: RouteContext) => {
        const body = decodeJsonBody(request.body);
        // The servers do not know the files of this agent.
        if (
          Object(Object(body).Values).groups !== undefined &&
          (await readSettings(context)).FromFile.includes('groups')
        )
          throw new ExpectedError('INDEX_CHANGED', 'the entries of the status page belong to a file');
        await context.rpc.call('statusPage.edit', {
          edit: JSON.stringify(body ?? null),
          by: request.get('by'),
        });
        return json(true);
      },
    },
    'GET /v1/status/preview': {
      summary:
        'Returns the data that `ports.status_page` of this agent would serve, with the logo as a `data:` URL.',
      ...forEditors,
      answer: 'statusPage',
      handler: async (request: ApiRequest, context: RouteContext) => {
        requireEditing(request.access);
        return json(await previewPage(context));
      },
    },
  },
);

async function readSettings({ rpc, config }: RouteContext) {
  const { source, pageKeys } = await rpc.call('statusPage.read', {});
  const { incidents: _, ...Values }: AppliedPage = JSON.parse(source || '{}');
  const { statusPage, ports, statusPageHosts } = config();
  const isSet = (key: string) => key in Values || (key === 'groups' && Boolean(statusPage?.groups.length));
  return {
    Values,
    FromFile: editablePageKeys.filter((key) => isSet(key) && !pageKeys.includes(key)),
    FromPage: pageKeys,
    Port: Math.max(0, ports.statusPage),
    OnlyLoopback: statusPageHosts.every(isLoopback),
  };
}
