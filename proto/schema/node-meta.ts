/** The rules for the name and the metadata of a node, as in Consul. */
import * as z from 'zod';

export const nodeNamePattern = /^[A-Za-z0-9._-]{1,128}$/;
export const nodeNameRule = 'must have 1 to 128 of A-Z a-z 0-9 . _ -';

const metaKey = /^[A-Za-z0-9_-]{1,128}$/;
const metaValueMax = 512;
const metaPairsMax = 64;

export const nodeMeta = z.record(z.string(), z.string()).superRefine((meta, context) => {
  if (Object.keys(meta).length > metaPairsMax) {
    context.addIssue({ code: 'custom', message: `may have at most ${metaPairsMax} entries` });
  }
  for (const [key, value] of Object.entries(meta)) {
    const add = (message: string) => context.addIssue({ code: 'custom', message, path: [key] });
    if (!metaKey.test(key)) add('a key has 1 to 128 of A-Z a-z 0-9 _ -');
    else if (key.startsWith('consul-')) add('keys that start with "consul-" are reserved');
    if (value.length > metaValueMax) add(`a value has at most ${metaValueMax} characters`);
  }
});
