/** Schemas of the routes in `local-events.ts`. */
import * as z from 'zod';
import { localEvent } from '../../../../proto/schema/local-event.ts';
import { streamMessages } from './event-routes-schemas.ts';

const event = localEvent.meta({ id: 'LocalEvent' });
export const localEvents = z.array(event);
export const localRecord = z.union([event, ...streamMessages]).meta({ id: 'LocalRecord' });
