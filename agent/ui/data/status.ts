/** The state of the agent and of the servers, asked every few seconds: the page must never show old data as if it were new. */
import { computed, signal } from '@preact/signals';
import type { ClusterStatus, ServerState } from '../../http/ui/cluster-status-schemas.ts';
import { request } from './api.ts';
import { root } from './root.ts';
import { describeTrouble, type Trouble } from './trouble.ts';

const everyMs = 4_000;
const everyMsHidden = 15_000;
const everyMsLost = 1_500;
const serversKey = `rollcall-pages${root}`;

export const status = signal<ClusterStatus | null>(null);
/** When the agent last responded, in Unix milliseconds of this device. */
export const heardWallMs = signal(Date.now());
/** When the servers last had a leader, as far as the page knows; 0 if it never saw one. Unix milliseconds of this device. */
export const leaderSeenWallMs = signal(0);
/** The last request to the agent failed. */
export const isLost = signal(false);
/** Of this device, in Unix milliseconds. Changes every second. */
export const nowWallMs = signal(Date.now());
/** The clock of this device may be wrong; ages are computed with the clock of the agent. */
const clockSkewMs = signal(0);
export const agentNowWallMs = computed(() => nowWallMs.value + clockSkewMs.value);

export const trouble = computed<Trouble | null>(() =>
  describeTrouble({
    status: status.value,
    isLost: isLost.value,
    silentMs: nowWallMs.value - heardWallMs.value,
    leaderlessMs: nowWallMs.value - (leaderSeenWallMs.value || performance.timeOrigin),
  }),
);

export interface OtherPage {
  readonly name: string;
  readonly url: string;
}

/** Pages of the servers, remembered for the time when this agent is gone. */
export const otherPages = signal<readonly OtherPage[]>(JSON.parse(localStorage.getItem(serversKey) ?? '[]'));

async function ask(): Promise<void> {
  try {
    const answer = await request<ClusterStatus>('/v1/status/cluster', { timeoutMs: 8_000 });
    status.value = answer;
    heardWallMs.value = Date.now();
    if (answer.Leader !== '') leaderSeenWallMs.value = Date.now();
    isLost.value = false;
    clockSkewMs.value = Date.parse(answer.Time) - Date.now();
    remember(answer);
  } catch {
    isLost.value = true;
  }
}

function remember({ Agent, Servers }: ClusterStatus): void {
  const isUseful = ({ Name, Page, State }: ServerState) => Page !== '' && Name !== Agent && State === 'alive';
  const pages = Servers.filter(isUseful).map(({ Name, Page }) => ({
    name: Name,
    url: Page,
  }));
  const text = JSON.stringify(pages);
  if (text === JSON.stringify(otherPages.peek())) return;
  otherPages.value = pages;
  localStorage.setItem(serversKey, text);
}

export function startStatus(): void {
  setInterval(() => {
    nowWallMs.value = Date.now();
  }, 1_000);
  const repeat = async () => {
    await ask();
    setTimeout(repeat, isLost.peek() ? everyMsLost : document.hidden ? everyMsHidden : everyMs);
  };
  void repeat();
  document.addEventListener('visibilitychange', () => {
    if (!document.hidden) void ask();
  });
}
