/** Schemas of the routes that show and change which services each enrolled host may register. */
import * as z from 'zod';
import { servicePattern, servicePatternLengthMax, servicePatternRule } from '../../parse/service-pattern.ts';
import { text } from './fields.ts';
import { type JsonOf, validated } from './operation.ts';

/**
 * Patterns for service names, as `matchesPatterns` reads them. The list is short, because a host's
 * certificate contains it.
 */
export const servicePatterns = z
  .array(z.string().max(servicePatternLengthMax).regex(servicePattern, servicePatternRule))
  .min(1, 'needs at least one pattern; * allows all services, and !* allows none')
  .max(32)
  .readonly();

/** How the API shows a host or join token that has no list. */
export const anyService = ['*'] as const;

export const listedPatterns = z
  .array(text)
  .describe('Patterns for the names of the services that a host may register. `*` allows any name.');

export const host = z.object({ Node: text, Services: listedPatterns });
export const changedHost = host.extend({
  Removed: z.array(text).describe('The services whose instances on this host were removed from the catalog.'),
});
export type ApiChangedHost = JsonOf<typeof changedHost>;

export const allowedServicesQuery = {
  services: validated(servicePatterns.unwrap())(
    'service',
    'A name or a pattern with `*` and `?`. A pattern that begins with `!` excludes names. Required, and can be repeated.',
  ),
};
