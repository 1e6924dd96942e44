/**
 * Replaces the gossip key of a running cluster in three steps, each on all members:
 *
 *     install the new key → use it as primary key → remove the other keys
 *
 * The next step follows from the keyrings of the members. So an interrupted rotation can be resumed at any point, and an abort is a
 * rotation back to the old key. The rotation waits for members that do not respond, and for failed members that would return
 * without the new key. Enrolled hosts get it from the servers when they return (`agent/enrollment/rejoin.ts`).
 */
import { ExpectedError, isExpected, messageOf } from '../../proto/errors.ts';
import type { Clock, Random } from '../../proto/host.ts';
import { sleep } from '../../proto/notifier.ts';
import { formatAddress } from '../../proto/text/address.ts';
import { joinNames } from '../../proto/text/join-names.ts';
import { keyFromBase64, keyToBase64 } from '../gossip/keyring.ts';
import type { Member } from '../gossip/membership.ts';
import type { KeyOperation } from '../gossip/serf/internal-queries.ts';
import type { KeyReport } from '../gossip/serf/key-manager.ts';
import type { StoredValue } from '../local/registrations.ts';
import { serverAddressFromTags } from './member-tags.ts';

/** A running or interrupted rotation. */
export interface SavedRotation {
  /** New and old key. */
  readonly to: string;
  readonly from: string;
  /** Keys in the keyrings at the start. Any other key comes from another operation. */
  readonly known: readonly string[];
  /** All members had `to` before the rotation, so it need not wait for failed members. */
  readonly heldByAll?: boolean;
}

export interface KeyRotationPorts {
  readonly clock: Clock;
  readonly random: Random;
  keys(operation: KeyOperation, key: string): Promise<KeyReport>;
  members(): ReadonlyArray<Pick<Member, 'name' | 'state' | 'tags' | 'address'>>;
  /** Whether the cluster was set up with `rollcall init`. */
  readonly isEnrolled: boolean;
  /** RPC addresses of the servers that vote; none if no server answers. Never rejects. */
  voters(): Promise<readonly string[]>;
  /** `null` when no rotation is running or interrupted. */
  readonly saved: StoredValue<SavedRotation | null>;
}

export type RotationStep = Exclude<KeyOperation, 'list'>;

export interface RotationStatus {
  /** `interrupted`: it can be resumed or aborted. */
  readonly state: 'none' | 'running' | 'interrupted' | 'done';
  /** Null before the first step. */
  readonly step: RotationStep | null;
  /** Why it waits or was interrupted, or what is left to do after it; '' for no reason. */
  readonly reason: string;
  /** '' when there is none. */
  readonly to: string;
  readonly from: string;
}

const retryMs = 2_000;

export class KeyRotation {
  readonly #ports: KeyRotationPorts;
  #status: RotationStatus;
  /** Stops the running rotation; null when there is none. */
  #running: AbortController | null = null;
  #ended: Promise<void> = Promise.resolve();

  constructor(ports: KeyRotationPorts) {
    this.#ports = ports;
    const saved = ports.saved.read() ?? null;
    this.#status =
      saved === null
        ? { state: 'none', step: null, reason: '', to: '', from: '' }
        : { ...saved, state: 'interrupted', step: null, reason: 'the agent was stopped' };
  }

  status(): RotationStatus {
    return this.#status;
  }

  /**
   * Starts a rotation to the key `to` in base64, or to a random key with null. Rejects with BAD_REQUEST when a rotation is running,
   * `to` is invalid, or the members do not use the same primary key.
   */
  async start(to: string | null): Promise<RotationStatus> {
    const { state } = this.#status;
    if (state === 'running') throw badRequest('a key rotation is already running');
    if (state === 'interrupted' && to === null)
      throw badRequest('a key rotation was interrupted: resume or abort it first');
    // The same base64 form as in the keyrings.
    const target = to === null ? null : keyToBase64(keyFromBase64(to));
    const report = await this.#ports.keys('list', '');
    const known = keysOf(report);
    const from = commonPrimary(report);
    if (target === null && known.length > 1) {
      throw badRequest(
        `the keyrings have ${known.length} keys, so another rotation may be running: remove unused keys, or specify the new key`,
      );
    }
    return this.#begin({ to: target ?? this.#newKey(from), from, known });
  }

  /** Resumes an interrupted rotation. Rejects with BAD_REQUEST when there is none. */
  resume(): RotationStatus {
    const saved = this.#ports.saved.read() ?? null;
    if (this.#running !== null) return this.#status;
    if (saved === null) throw badRequest('there is no key rotation to resume');
    return this.#begin(saved);
  }

  /** Rotates back to the old key. Rejects with BAD_REQUEST when no rotation is running or interrupted. */
  async abort(): Promise<RotationStatus> {
    const saved = this.#ports.saved.read() ?? null;
    if (saved === null) throw badRequest('there is no key rotation to abort');
    await this.stop();
    const { to, from, known } = saved;
    // While the old key has not been removed, failed members have it as well.
    const report = await this.#ports.keys('list', '');
    const heldByAll =
      missingResponses(report) === '' && Object.values(report.rings).every((ring) => ring.includes(from));
    return this.#begin({ to: from, from: to, known: [...new Set([...known, to])], heldByAll });
  }

  /** Interrupts the rotation after the current key operation. */
  halt(): void {
    this.#running?.abort();
  }

  /** Interrupts the rotation and waits until it has stopped. */
  async stop(): Promise<void> {
    this.halt();
    await this.#ended;
  }

  #begin(rotation: SavedRotation): RotationStatus {
    this.#ports.saved.write(rotation);
    const { to, from } = rotation;
    this.#status = { state: 'running', step: null, reason: '', to, from };
    const running = new AbortController();
    this.#running = running;
    this.#ended = this.#run(rotation, running.signal);
    return this.#status;
  }

  async #run(rotation: SavedRotation, signal: AbortSignal): Promise<void> {
    try {
      let lastStep = '';
      while (!signal.aborted) {
        const step = await this.#advance(rotation);
        if (step === null) break;
        // The same step again means that it failed on a member, although all reported success.
        if (step === '' || step === lastStep) await sleep(this.#ports.clock, retryMs, signal);
        lastStep = step;
      }
    } catch (error) {
      if (!isExpected(error)) throw error;
      this.#status = { ...this.#status, state: 'interrupted', reason: messageOf(error) };
    } finally {
      this.#running = null;
    }
    if (this.#status.state !== 'running') return;
    if (signal.aborted)
      this.#status = { ...this.#status, state: 'interrupted', reason: 'the agent was stopped' };
    else {
      this.#status = { ...this.#status, state: 'done', reason: this.#closingAdvice() };
      this.#ports.saved.write(null);
    }
  }

  /** Runs the next step and returns its name, '' while it waits, or null at the end. Throws when another command changes keys. */
  async #advance({ heldByAll = false, known, to }: SavedRotation): Promise<string | null> {
    const report = await this.#ports.keys('list', '');
    const foreign = keysOf(report).find((key) => key !== to && !known.includes(key));
    if (foreign !== undefined) {
      throw badRequest(
        'the keyrings have a key that does not belong to this rotation: another key operation is running',
      );
    }
    const next = nextStep(Object.values(report.rings), to);
    const missing = missingResponses(report);
    if (missing === '' && next === null) return null;
    const waitingFor =
      missing || (heldByAll || next!.operation === 'install' ? '' : await this.#reasonToWait(report));
    this.#status = { ...this.#status, step: next?.operation ?? this.#status.step, reason: waitingFor };
    if (waitingFor !== '') return '';
    const problem = missingResponses(await this.#ports.keys(next!.operation, next!.key));
    this.#status = { ...this.#status, reason: problem };
    return problem === '' ? `${next!.operation} ${next!.key}` : '';
  }

  /** '' if the old key can be given up without locking out a failed member. */
  async #reasonToWait({ rings }: KeyReport): Promise<string> {
    const { members, isEnrolled, voters } = this.#ports;
    if (isEnrolled) {
      const all = await voters();
      const takingPart = members().filter((member) => {
        const server = Object.hasOwn(rings, member.name) ? serverAddressFromTags(member) : null;
        return server !== null && all.includes(formatAddress(server.rpc));
      });
      // Otherwise the other servers could form a quorum with the old key, and hand that key out again.
      if (2 * takingPart.length <= all.length)
        return 'waiting for a majority of the servers: start them, and see `rollcall doctor` if they are running';
    }
    const failed = members()
      .filter((member) => member.state === 'failed' && !this.#fetchesKey(member))
      .map(({ name }) => name);
    if (failed.length === 0) return '';
    return `waiting for failed members, which would return without the new key: ${joinNames(failed)} (use force-leave if they will not return)`;
  }

  /** Agents of Consul and Serf cannot enroll. */
  #fetchesKey({ tags }: Pick<Member, 'tags'>): boolean {
    return this.#ports.isEnrolled && tags.rc_gossip !== undefined;
  }

  /** What becomes of the members that have missed the rotation, and of new ones. */
  #closingAdvice(): string {
    const { members, isEnrolled } = this.#ports;
    const absent = members().filter(({ state }) => state === 'failed' || state === 'left');
    const namesOf = (fetchesKey: boolean) =>
      joinNames(absent.filter((member) => this.#fetchesKey(member) === fetchesKey).map(({ name }) => name));
    const [fetching, lockedOut] = [namesOf(true), namesOf(false)];
    const sentences = [
      fetching &&
        `Down or unreachable: ${fetching}. Each gets the key from the servers when it reaches one, unless it was removed.`,
      lockedOut &&
        `Down, and locked out: ${lockedOut}. Before you start one again, set the key as "encrypt" there and delete local/gossip.keyring in its data directory.`,
      isEnrolled ? '' : 'Set it as "encrypt" in the configuration of new agents.',
    ];
    return sentences.filter(Boolean).join(' ');
  }

  #newKey(from: string): string {
    const { length } = Buffer.from(from, 'base64');
    return Buffer.from(this.#ports.random.bytes(length)).toString('base64');
  }
}

/** `rings` are the keyrings of all members, the primary key first. Null when `to` is the only key. */
export function nextStep(
  rings: ReadonlyArray<readonly string[]>,
  to: string,
): { readonly operation: RotationStep; readonly key: string } | null {
  if (rings.some((ring) => !ring.includes(to))) return { operation: 'install', key: to };
  if (rings.some((ring) => ring[0] !== to)) return { operation: 'use', key: to };
  const other = rings.flat().find((key) => key !== to);
  return other === undefined ? null : { operation: 'remove', key: other };
}

function keysOf({ rings }: KeyReport): string[] {
  return [...new Set(Object.values(rings).flat())];
}

/** Throws BAD_REQUEST unless all members respond and have the same primary key. */
function commonPrimary(report: KeyReport): string {
  const missing = missingResponses(report);
  if (missing !== '')
    throw badRequest(
      `${missing}. Nothing was changed: try again when each member answers or is listed as failed`,
    );
  const primaries = [...new Set(Object.values(report.rings).map(([primary]) => primary ?? ''))];
  const [primary = ''] = primaries;
  if (primaries.length === 1 && primary !== '') return primary;
  throw badRequest('the members have different primary keys: select one with "use" first');
}

/** Describes members that failed or did not respond; '' when all succeeded. */
function missingResponses({ failures, silent }: KeyReport): string {
  const [refused] = Object.entries(failures);
  if (refused !== undefined) return `${refused[0]}: ${refused[1]}`;
  return silent.length === 0 ? '' : `no response from ${joinNames(silent)}`;
}

function badRequest(message: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', message);
}
