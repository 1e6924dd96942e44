/** Helpers for the entries of `Evidence.Affects`, which lists what an alert stands for. */
import type { Affected } from './event.ts';

/** The entry of an alert that stands for more than it can list. It matches all names, tags and labels. */
export const everything: Affected = {
  Node: '',
  Service: '',
  ServiceName: '',
  Check: '',
  Site: '',
  Tags: [],
  Labels: {},
};

export function hasNoNames({
  Node,
  ServiceName,
  Check,
}: Pick<Affected, 'Node' | 'ServiceName' | 'Check'>): boolean {
  return Node === '' && ServiceName === '' && Check === '';
}

/** Returns a text that is the same for equal entries, whenever they were added. */
export function affectedKey({ Node, Service, ServiceName, Check, Site, Tags, Labels }: Affected): string {
  return JSON.stringify([Node, Service, ServiceName, Check, Site, Tags, Object.entries(Labels).sort()]);
}
