/** What every view of the web page must fulfill. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import axe, { type AxeResults } from 'axe-core';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';

const screenshots = fileURLToPath(new URL('../../.rollcall/screenshots', import.meta.url));

/** Saves screenshots, and expects that the page fits the width of a desktop and of a phone. */
export async function photograph(page: Page, name: string): Promise<void> {
  for (const [size, width, height] of [['desktop', 1280, 900] as const, ['phone', 390, 844] as const]) {
    await page.setViewportSize({ width, height });
    await page.screenshot({ path: join(screenshots, `${name}-${size}.png`) });
    const contentWidth = await page.evaluate('document.documentElement.scrollWidth');
    expect(contentWidth, `${name} on a ${size}`).toBe(width);
  }
}

/** What axe finds: missing names, low contrast … */
export async function findBarriers(page: Page, ...colorSchemes: Array<'light' | 'dark'>): Promise<string[]> {
  const found: string[] = [];
  for (const colorScheme of colorSchemes) {
    await page.emulateMedia({ colorScheme });
    await page.evaluate(axe.source);
    const { violations } = (await page.evaluate('axe.run()')) as AxeResults;
    found.push(
      ...violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${colorScheme} ${id}: ${html}`)),
    );
  }
  return found;
}
