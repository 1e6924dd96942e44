/** Schemas and descriptions of the routes in `health.ts`. */
import { z } from 'zod';
import type { Operations } from '../openapi/operation.ts';
import { blocking, catalogRead, filter, tag } from '../openapi/parameters.ts';
import { check, noMesh, serviceHealth } from './row-schemas.ts';

export const operations = {
  'GET /v1/health/node/{node}': {
    summary: 'The checks of a node and of its services.',
    query: { ...blocking, ...filter },
    answer: z.array(check),
  },
  'GET /v1/health/checks/{service}': {
    summary: 'The checks of the instances of a service.',
    query: catalogRead,
    answer: z.array(check),
  },
  'GET /v1/health/state/{state}': {
    summary: 'All checks with a status: any, passing, warning or critical.',
    query: catalogRead,
    answer: z.array(check),
  },
  'GET /v1/health/service/{service}': {
    summary: 'The instances of a service with their nodes and checks.',
    query: { ...catalogRead, ...tag, passing: 'Only instances of which all checks are passing.' },
    answer: z.array(serviceHealth),
  },
  'GET /v1/health/connect/{service}': { summary: 'Always empty: there is no service mesh.', ...noMesh },
  'GET /v1/health/ingress/{service}': { summary: 'Always empty: there is no service mesh.', ...noMesh },
} satisfies Operations;
