/** A restore in two requests, between which an operator can look at what it would change. Consul lacks them. */
import { ExpectedError } from '../../../../proto/errors.ts';
import { makeUuid } from '../../../../proto/parse/uuid.ts';
import type { RestoreChange } from '../../../../proto/schema/rpc/snapshots.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { readUploadedArchive } from './snapshot.ts';
import type { SnapshotUpload } from './snapshot-uploads-schemas.ts';

export const snapshotUploadRoutes = defineRoutes(() => import('./snapshot-uploads-schemas.ts'), {
  'PUT /v1/snapshot/upload': {
    summary:
      'Verifies the snapshot in the request body, and returns what its restore would change. It changes nothing. The leader keeps the newest upload in its memory for 10 minutes.',
    access: 'acl:write',
    body: 'application/x-gzip',
    answer: 'snapshotUpload',
    handler: upload,
    streams: true,
  },
  'PUT /v1/snapshot/restore/{upload}': {
    summary:
      'Restores an uploaded snapshot. If that fails, as after a change of the leader, send the file to `/v1/snapshot` with the id of the upload as `Idempotency-Key`, so that it is not restored twice.',
    access: 'acl:write',
    handler: restore,
  },
});

async function upload(
  request: ApiRequest,
  { rpc, random }: RouteContext,
): Promise<ApiResponse<SnapshotUpload>> {
  const id = makeUuid(random);
  let number = 0;
  await readUploadedArchive(request, {
    header: () => {},
    piece: async (records) => void (await rpc.call('snapshot.upload', { id, number: ++number, records })),
  });
  const answer = { ID: id, OtherCA: false, Changes: [] as RestoreChange[] };
  for await (const part of rpc.stream('snapshot.compare', { id }, { signal: request.signal })) {
    answer.OtherCA = part.isOtherCa;
    answer.Changes.push(...part.changes);
  }
  // A stream that is cancelled just ends.
  if (request.signal.aborted) throw new ExpectedError('CONNECTION_LOST');
  return json(answer);
}

async function restore({ param: id, signal }: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse> {
  const steps = await Array.fromAsync(rpc.stream('snapshot.restoreUpload', { id }, { signal }));
  if (!steps.at(-1)?.isRestored) throw new ExpectedError('CONNECTION_LOST');
  return empty();
}
