/** Creates the management token that the configuration names (`acl.tokens.initial_management`), unless it exists. */
import { hashSecret } from '../../proto/acl/secret.ts';
import { isExpected, messageOf } from '../../proto/errors.ts';
import type { Clock, Random, Timer } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import type { TokenInput } from '../../proto/schema/acl.ts';
import type { CommandBody } from '../../proto/schema/command.ts';
import { makeUuid } from '../../proto/text/uuid.ts';
import { type AclState, managementPolicyId } from '../fsm/acl-state.ts';

/** Until all servers support the command. */
const retryMs = 1_000;

export interface InitialTokenPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Null: nothing is configured. */
  readonly secret: string | null;
  state(): AclState;
  propose(body: CommandBody): Promise<unknown>;
}

export class InitialToken {
  readonly #ports: InitialTokenPorts;
  #timer: Timer | null = null;

  constructor(ports: InitialTokenPorts) {
    this.#ports = ports;
  }

  start(): void {
    this.stop();
    if (this.#ports.secret !== null) this.#schedule(this.#ports.secret, 0);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #schedule(secret: string, delayMs: number): void {
    const timer = this.#ports.clock.after(delayMs, async () => {
      const isDone = await this.#create(secret);
      if (!isDone && this.#timer === timer) this.#schedule(secret, retryMs);
    });
    this.#timer = timer;
  }

  async #create(secret: string): Promise<boolean> {
    const { state, random, propose, logger } = this.#ports;
    const { accessors, bootstrapIndex } = state();
    const secretHash = hashSecret(secret);
    if (accessors.has(secretHash)) return true;
    const token: TokenInput = {
      accessorId: makeUuid(random),
      secretHash,
      description: 'Initial Management Token',
      policies: [{ id: managementPolicyId, name: '' }],
      serviceIdentities: [],
      nodeIdentities: [],
      local: false,
      expiresInMs: null,
    };
    try {
      if (bootstrapIndex === 0) await propose({ kind: 'acl.bootstrap', v: 1, token, resetIndex: 0 });
      else await propose({ kind: 'acl.token.put', v: 1, token, create: true });
      logger.info('created the management token from acl.tokens.initial_management');
      return true;
    } catch (error) {
      if (!isExpected(error)) throw error;
      logger.debug(`the initial management token was not created yet: ${messageOf(error)}`);
      return false;
    }
  }
}
