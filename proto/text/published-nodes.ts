/** Warns that the status page still has an entry for a target or cron job that is being removed. */
import type { AppliedPage } from '../schema/status-page-settings.ts';

export function publishesNode({ groups = [] }: AppliedPage, name: string): boolean {
  return groups.some(({ services }) => services.some(({ node }) => node === name));
}

export function stillPublishedText(name: string): string {
  return `the status page names ${name}, and will show that entry as "Not monitored" until an operator removes it from status_page.groups`;
}
