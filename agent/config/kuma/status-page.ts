/** Converts a status page of Kuma to the block `status_page`. */
import { customerNoticeLimits } from '../../../proto/schema/constants.ts';
import { type AppliedPage, pageSizeMax } from '../../../proto/schema/status-page-settings.ts';
import { type ConvertedMonitor, membersOf } from './monitors.ts';
import type { Kuma } from './schema.ts';
import { freeText, line, type Note } from './values.ts';

const byWeight = (one: { weight: number }, other: { weight: number }) => one.weight - other.weight;

/**
 * Converts the page that Kuma's setting `entryPage` names, or else the first page. `nodes` are the targets and
 * cron jobs in the file.
 */
export function statusPageOf(
  kuma: Kuma,
  nodes: readonly ConvertedMonitor[],
  entryPage: string,
  note: Note,
): AppliedPage | undefined {
  const page = kuma.status_page.find(({ slug }) => entryPage === `statusPage-${slug}`) ?? kuma.status_page[0];
  if (page === undefined) return undefined;
  note(
    `"${page.title}" is converted without its logo, footer, past incidents and announcements of maintenance. After "apply --for-page", upload the logo on the web page, under Status page. To publish it, put "{ports: {status_page: 8081}, addresses: {status_page: 0.0.0.0}}" into /etc/rollcall.d/status-port.yaml, and restart the agent.`,
  );
  for (const { title } of kuma.status_page.filter((other) => other !== page))
    note(`"${title}" is left out, because rollcall has one status page. Add its groups to status_page.`);
  const groups: NonNullable<AppliedPage['groups']> = [];
  for (const { id, name } of kuma.group.filter((each) => each.status_page_id === page.id).sort(byWeight)) {
    const entries = kuma.monitor_group.filter(({ group_id }) => group_id === id).sort(byWeight);
    const members = new Set(entries.flatMap(({ monitor_id }) => publishedFor(monitor_id, kuma, nodes, note)));
    const services = [...members].map((member) => ({ node: member.name }));
    while (services.length > 0)
      groups.push({ name: line(name) || 'Services', services: services.splice(0, pageSizeMax.entries) });
  }
  for (const { name } of groups.splice(pageSizeMax.groups))
    note(
      `"${name}" is left out, because a page has at most ${pageSizeMax.groups} groups. Combine some groups.`,
    );
  const notices = kuma.incident
    .filter(({ status_page_id, pin, active }) => status_page_id === page.id && pin && active)
    .map(({ title, content, style, created_date }) => ({
      ...(['info', 'primary', 'light', 'dark'].includes(style) && { kind: 'information' as const }),
      title: line(title) || 'Incident',
      text: freeText(withoutMarkdown(content), customerNoticeLimits.textLength),
      start: `${created_date.replace(' ', 'T')}Z`,
    }));
  for (const { title } of notices)
    note(
      `The notice "${title}" stays until you end it on the web page, under Status page. Without --for-page, give it an end in the file.`,
    );
  const description = freeText(withoutMarkdown(page.description), pageSizeMax.descriptionLength);
  return {
    title: line(page.title) || 'Status',
    ...(description && { description }),
    groups,
    ...(notices.length > 0 && { incidents: notices }),
  };
}

/** The status page shows plain text. This removes the usual Markdown: bold text, headings and links. */
function withoutMarkdown(text: string): string {
  return text.replaceAll(/\*\*|^#+ /gm, '').replaceAll(/\[([^[\]\n]+)\]\(([^()\s]+)\)/g, '$1 ($2)');
}

function publishedFor(
  id: number,
  kuma: Kuma,
  nodes: readonly ConvertedMonitor[],
  note: Note,
): ConvertedMonitor[] {
  const { name, type } = kuma.monitor.find((monitor) => monitor.id === id) ?? {};
  const members = membersOf(id, nodes);
  if (members.length === 0)
    note(
      `"${name}" is not shown, because it is paused, left out, or a container or unit. To show it, add a target for it.`,
    );
  else if (type === 'group')
    note(
      `In place of the group "${name}", visitors see the title of each of its monitors. Remove the private ones from status_page before you apply the file.`,
    );
  return members;
}
