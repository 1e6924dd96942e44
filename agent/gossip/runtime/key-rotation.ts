/**
 * Replaces the gossip key of a running cluster in three steps, each of which runs on all members:
 *
 *   install the new key → use it as primary key → remove the other keys
 *
 * The next step is always derived from the members' current keyrings. An interrupted rotation can therefore
 * be resumed at any point, and an abort is just a rotation back to the old key. The rotation waits for
 * members that do not respond, and for failed members, which would otherwise return without the new key. In a
 * cluster that was set up with `rollcall init`, it does not wait for failed members, because they fetch the
 * key from the servers when they return (`agent/link/enrollment/rejoin.ts`).
 */
import { type ErrorCode, ExpectedError, isExpected, messageOf } from '../../../proto/errors.ts';
import { keyFromBase64, keyToBase64 } from '../../../proto/gossip/encryption.ts';
import type { KeyReport, KeyringOperation } from '../../../proto/gossip/keyring-operations.ts';
import type { Clock, Random, StoredValue } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import type { Member } from '../core/membership.ts';

/** A running or interrupted rotation. */
export interface SavedRotation {
  /** The new key (`to`) and the old primary key (`from`), in base64. */
  readonly to: string;
  readonly from: string;
  /**
   * The keys that were installed when the rotation started. If a member later has a key that is neither in
   * this list nor the new key, another key operation is running.
   */
  readonly known: readonly string[];
  /**
   * Whether all members already had the key `to` before the rotation began. The rotation then need not wait
   * for failed members.
   */
  readonly heldByAll?: boolean;
}

export interface KeyRotationPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** Runs a key operation on all members, see `HttpContext.keys`. */
  keys(operation: KeyringOperation, key: string, token?: string): Promise<KeyReport>;
  members(): ReadonlyArray<Pick<Member, 'name' | 'state'>>;
  /** Whether the cluster was set up with `rollcall init`. */
  readonly isEnrolled: boolean;
  /** The setting `enrollment.allow_gossip_members` of this agent. Default: false. */
  readonly allowsGossipMembers?: boolean;
  /** The rotation as saved on disk; `null` if no rotation is running or interrupted. */
  readonly saved: StoredValue<SavedRotation | null>;
}

export type RotationStep = Exclude<KeyringOperation, 'list'>;

export interface RotationStatus {
  /** State of the rotation. An `interrupted` rotation can be resumed or aborted. */
  readonly state: 'none' | 'running' | 'interrupted' | 'done';
  /** The current step; null before the first step. */
  readonly step: RotationStep | null;
  /**
   * Why the rotation is waiting or was interrupted, or what the operator must still do after it. '' if there
   * is nothing to say.
   */
  readonly reason: string;
  /** The new key (`to`) and the old key (`from`); '' if there is no rotation. */
  readonly to: string;
  readonly from: string;
}

const retryMs = 2_000;
const serverErrors: readonly ErrorCode[] = [
  'NO_LEADER',
  'NO_SERVERS',
  'NOT_LEADER',
  'QUORUM',
  'TIMEOUT',
  'CONNECTION_LOST',
];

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
   * Starts a rotation to the base64 key `to`, or to a random key if `to` is null. Rejects with BAD_REQUEST if
   * a rotation is running, `to` is invalid, or the members do not all use the same primary key. Here and in
   * `resume` and `abort`, `token` is the operator's ACL token, which is kept in memory until the rotation
   * stops.
   */
  async start(to: string | null, token?: string): Promise<RotationStatus> {
    const { state } = this.#status;
    if (state === 'running') throw badRequest('a key rotation is already running');
    if (state === 'interrupted' && to === null)
      throw badRequest('a key rotation was interrupted: resume or abort it first');
    // Normalize the base64 text, so that it can be compared with the keys that members report.
    const target = to === null ? null : keyToBase64(keyFromBase64(to));
    const report = await this.#ports.keys('list', '', token);
    const known = keysOf(report);
    const from = commonPrimary(report);
    if (target === null && known.length > 1) {
      throw badRequest(
        `the keyrings have ${known.length} keys, so another rotation may be running: remove unused keys, or specify the new key`,
      );
    }
    return this.#begin({ to: target ?? this.#newKey(from), from, known }, token);
  }

  /** Resumes an interrupted rotation. Rejects with BAD_REQUEST when there is none. */
  resume(token?: string): RotationStatus {
    const saved = this.#ports.saved.read() ?? null;
    if (this.#running !== null) return this.#status;
    if (saved === null) throw badRequest('there is no key rotation to resume');
    return this.#begin(saved, token);
  }

  /** Rotates back to the old key. Rejects with BAD_REQUEST when no rotation is running or interrupted. */
  async abort(token?: string): Promise<RotationStatus> {
    const saved = this.#ports.saved.read() ?? null;
    if (saved === null) throw badRequest('there is no key rotation to abort');
    await this.stop();
    const { to, from, known } = saved;
    // If no member has removed the old key yet, the failed members still have it too. Rotating back to that
    // key then need not wait for them.
    const report = await this.#ports.keys('list', '', token);
    const heldByAll =
      missingResponses(report) === '' && Object.values(report.rings).every((ring) => ring.includes(from));
    return this.#begin({ to: from, from: to, known: [...new Set([...known, to])], heldByAll }, token);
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

  #begin(rotation: SavedRotation, token: string | undefined): RotationStatus {
    this.#ports.saved.write(rotation);
    const { to, from } = rotation;
    this.#status = { state: 'running', step: null, reason: '', to, from };
    const running = new AbortController();
    this.#running = running;
    this.#ended = this.#run(rotation, token, running.signal);
    return this.#status;
  }

  async #run(rotation: SavedRotation, token: string | undefined, signal: AbortSignal): Promise<void> {
    try {
      let lastStep = '';
      while (!signal.aborted) {
        const step = await this.#advance(rotation, token).catch((error) => this.#waitForServers(error));
        if (step === null) break;
        // Pause before retrying. The same step twice in a row means that it did not take effect on some
        // member, although all reported success.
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
      this.#status = { ...this.#status, state: 'done' };
      this.#ports.saved.write(null);
    }
  }

  /**
   * Runs the next step of the rotation and returns the step's name. Returns '' if the rotation has to wait,
   * and null if it is complete. Throws if another command is changing the keys.
   */
  async #advance(
    { heldByAll = false, known, to }: SavedRotation,
    token: string | undefined,
  ): Promise<string | null> {
    const report = await this.#ports.keys('list', '', token);
    const foreign = keysOf(report).find((key) => key !== to && !known.includes(key));
    if (foreign !== undefined) {
      throw badRequest(
        'the keyrings have a key that does not belong to this rotation: another key operation is running',
      );
    }
    const next = nextStep(Object.values(report.rings), to);
    const missing = missingResponses(report);
    if (missing === '' && next === null) {
      this.#status = { ...this.#status, reason: this.#closingAdvice(report) };
      return null;
    }
    const waitingFor = missing || (heldByAll || next!.operation === 'install' ? '' : this.#reasonToWait());
    this.#status = { ...this.#status, step: next?.operation ?? this.#status.step, reason: waitingFor };
    if (waitingFor !== '') return '';
    const problem = missingResponses(await this.#ports.keys(next!.operation, next!.key, token));
    this.#status = { ...this.#status, reason: problem };
    return problem === '' ? `${next!.operation} ${next!.key}` : '';
  }

  /**
   * Makes the rotation wait and retry if the error means that the servers are unavailable, and rethrows all
   * other errors. In a cluster that was set up with `rollcall init`, the leader runs each step, and an
   * election should only delay the rotation.
   */
  #waitForServers(error: unknown): '' {
    if (!isExpected(error) || !serverErrors.includes(error.code)) throw error;
    const reason = `waiting for a majority of the servers (${error.message}): start them, and see \`rollcall doctor\` if they are running`;
    this.#status = { ...this.#status, reason };
    return '';
  }

  /**
   * Returns why the rotation must wait before giving up the old key, or '' if that would lock out no failed
   * member.
   */
  #reasonToWait(): string {
    const { members, isEnrolled } = this.#ports;
    const failed = members().flatMap(({ name, state }) => (state === 'failed' ? [name] : []));
    if (isEnrolled || failed.length === 0) return '';
    return `waiting for failed members, which would return without the new key: ${joinNames(failed)} (use force-leave if they will not return)`;
  }

  /**
   * Returns the final advice for the operator: what to do about members that missed the rotation, and about
   * new agents.
   */
  #closingAdvice({ rings }: KeyReport): string {
    const { members, isEnrolled, allowsGossipMembers } = this.#ports;
    const missed = members().flatMap(({ name }) => (Object.hasOwn(rings, name) ? [] : [name]));
    // Gossip cannot tell the operator's own hosts from a stranger or a stolen host, so the advice never says
    // to give the key to all of them.
    const advice = isEnrolled
      ? `Without the new key: ${joinNames(missed)}. Each enrolled host gets the key from the servers when it reaches one. Revoked hosts and strangers are locked out: do not give them the key.`
      : `Locked out: ${joinNames(missed)}. Do not give the key to a stolen or unknown host. On each host that you trust, set the key as "encrypt", delete the keyring file (local/gossip.keyring in the data directory of rollcall), and start the agent again.`;
    const sentences = [
      missed.length > 0 && advice,
      missed.length > 0 &&
        allowsGossipMembers &&
        'On your own agents of Consul or Serf, set the key as "encrypt", delete the keyring file, and start the agent again.',
      !isEnrolled && 'Set it as "encrypt" in the configuration of new agents.',
    ];
    return sentences.filter(Boolean).join(' ');
  }

  #newKey(from: string): string {
    const { length } = Buffer.from(from, 'base64');
    return Buffer.from(this.#ports.random.bytes(length)).toString('base64');
  }
}

/**
 * Derives the next step of a rotation to the key `to`, or returns null if `to` is the only key left. `rings`
 * are the keyrings of all members, each starting with its primary key.
 */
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

/**
 * Returns the primary key of the cluster. Throws BAD_REQUEST unless all members responded and have the same
 * primary key.
 */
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

/** Describes the members that reported an error or did not respond. Returns '' if all succeeded. */
function missingResponses({ failures, silent }: KeyReport): string {
  const [refused] = Object.entries(failures);
  if (refused !== undefined) return `${refused[0]}: ${refused[1]}`;
  return silent.length === 0 ? '' : `no response from ${joinNames(silent)}`;
}

function badRequest(message: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', message);
}
