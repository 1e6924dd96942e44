/** The `ports` key of a service: named ports, as in Consul 1.22. The catalog stores only the default port. */
import * as z from 'zod';
import type { Refuse } from './fields.ts';

export const port = z.int().min(0).max(65_535);

export const servicePorts = z
  .array(
    z.strictObject({
      name: z.string().describe('Name of the port.'),
      port: port.describe('Number of the port.'),
      default: z.boolean().optional().describe('Use this port in the catalog.'),
    }),
  )
  .optional()
  .describe(
    'Several named ports, instead of `port`. Mark one of them with `default: true`. The catalog stores only that port.',
  );

interface PortInput {
  readonly port?: number | undefined;
  readonly ports?: z.output<typeof servicePorts>;
}

/**
 * Returns the port to store in the catalog, or 0 if the service has none. If there are several `ports`,
 * exactly one must be marked as the default.
 */
export function mainPort({ port = 0, ports = [] }: PortInput, refuse: Refuse): number {
  if (ports.length === 0) return port;
  if (port !== 0)
    refuse('ports', 'cannot be set beside port', 'Invalid service: cannot set both Port and Ports');
  const defaults = ports.length === 1 ? ports : ports.filter((entry) => entry.default);
  if (defaults.length !== 1) {
    refuse(
      'ports',
      'needs exactly one port with default: true',
      'Invalid service: Ports needs exactly one default',
    );
  }
  return defaults[0]?.port ?? 0;
}
