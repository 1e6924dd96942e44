/** Schemas of values that many requests and responses have. */
import { z } from 'zod';

export const text = z.string();
export const optionalText = text.default('');
export const texts = z.record(text, text);
export const count = z.int().nonnegative();
export const anything = z.record(text, z.unknown());
