/** All floods by name. To add one, add an entry to one of these tables. */

import type { Flood } from './flood.ts';
import { floodsWithCredentials } from './with-credentials.ts';
import { floodsWithoutCredentials } from './without-credentials.ts';

export const floods: Readonly<Record<string, Flood>> = {
  ...floodsWithoutCredentials,
  ...floodsWithCredentials,
};
