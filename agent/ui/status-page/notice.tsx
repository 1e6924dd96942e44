import type { ComponentChildren } from 'preact';
import type { Notice } from '../../../proto/schema/status-page.ts';
import { labelOf } from '../../../proto/status-page/notice-state.ts';
import { formatDateTime } from '../text/time.ts';
import { Linked } from './linked.tsx';

interface Props {
  readonly notice: Notice;
  readonly nowWallMs: number;
  readonly heading: 'h2' | 'h3';
  readonly children?: ComponentChildren;
}

/** A notice or planned work, as customers see it. */
export function NoticeCard({ notice, nowWallMs, heading: Heading, children }: Props) {
  const { ID, Kind, Title, Text, Start, End } = notice;
  const label = labelOf(notice, nowWallMs);
  return (
    <li id={ID} class={label === 'Ongoing' ? 'notice warn' : 'notice'}>
      <div class="title">
        <Heading>{Title}</Heading> <b>{label}</b>
      </div>
      <div class="since">
        {Kind === 'information' && End === '' ? '' : 'From '}
        {formatDateTime(Date.parse(Start))}
        {End !== '' && ` to ${formatDateTime(Date.parse(End))}`}
      </div>
      <div class="note">
        <Linked text={Text} />
      </div>
      {children}
    </li>
  );
}
