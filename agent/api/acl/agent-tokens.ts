/**
 * The ACL tokens that the agent itself uses. They come from its configuration, or are set later through the
 * HTTP API, as `consul acl set-agent-token` does. Tokens from the API are saved on disk if
 * `acl.enable_token_persistence` is set.
 */

import type { StoredValue } from '../../../proto/runtime/host.ts';
import type { AclTokens } from '../../config/agent-config.ts';

/** Maps the token names of the HTTP API, including Consul's older names, to the keys of `AclTokens`. */
const kinds: ReadonlyMap<string, keyof AclTokens> = new Map([
  ['agent', 'agent'],
  ['acl_agent_token', 'agent'],
  ['default', 'default'],
  ['acl_token', 'default'],
  ['dns', 'dns'],
  ['agent_recovery', 'agentRecovery'],
  ['agent_master', 'agentRecovery'],
  ['master', 'agentRecovery'],
  ['acl_agent_master_token', 'agentRecovery'],
]);

export class AgentTokens {
  readonly #configured: () => AclTokens;
  readonly #saved: StoredValue<Partial<AclTokens>> | null;
  #set: Partial<AclTokens>;

  /** If `saved` is null, tokens that are set through the API are lost when the agent stops. */
  constructor(configured: () => AclTokens, saved: StoredValue<Partial<AclTokens>> | null) {
    this.#configured = configured;
    this.#saved = saved;
    this.#set = saved?.read() ?? {};
  }

  current(): AclTokens {
    const tokens = { ...this.#configured(), ...this.#set };
    // As in the configuration, the agent and DNS use the default token if they have none.
    const { default: common } = tokens;
    return { ...tokens, agent: tokens.agent || common, dns: tokens.dns || common };
  }

  /** The tokens that were set over the HTTP API. */
  setSecrets(): readonly string[] {
    return Object.values(this.#set);
  }

  /**
   * Sets the token with this API name, and resolves when it is saved. Resolves with false if the name is
   * unknown.
   */
  async set(name: string, secret: string): Promise<boolean> {
    const kind = kinds.get(name);
    if (kind === undefined) return false;
    this.#set = { ...this.#set, [kind]: secret };
    this.#saved?.write(this.#set);
    await this.#saved?.saved();
    return true;
  }
}
