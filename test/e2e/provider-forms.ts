import type { Browser, Page } from 'playwright-core';
import { onTestFinished } from 'vitest';

/** Opens a page with its own cookies and storage. The forms of oidc-provider would load a font from the internet. */
export async function openPage(browser: Browser, url: string): Promise<Page> {
  const page = await browser.newPage();
  onTestFinished(() => page.close());
  page.setDefaultTimeout(120_000);
  await page.route(/^https:/, (route) => route.abort());
  await page.goto(url);
  return page;
}

/** Fills in the login form of oidc-provider, and gives consent. */
export async function submitProviderForms(page: Page, login: string): Promise<void> {
  await page.locator('[name=login]').fill(login);
  await page.locator('[name=password]').fill('x');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Continue' }).click();
}
