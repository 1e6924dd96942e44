/** Schemas of values that many requests and responses have. Every route can refer to them by name. */
import * as z from 'zod';

export const text = z.string();
export const optionalText = text.default('');
export const texts = z.record(text, text);
export const count = z.int().nonnegative();
export const anything = z.record(text, z.unknown());
export const boolean = z.boolean();
export const emptyList = z.array(z.never());
