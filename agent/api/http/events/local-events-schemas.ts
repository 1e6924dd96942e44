/** Schemas of the routes in `local-events.ts`. */
import { z } from 'zod';
import { localEvent } from '../../../../proto/schema/local-event.ts';

export const localEvents = z.array(localEvent.meta({ id: 'LocalEvent' }));
