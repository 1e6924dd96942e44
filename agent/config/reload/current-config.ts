import type { AgentConfig } from '../agent-config.ts';
import { applyReloadable, type ConfigDifference, compareSettings } from './config-diff.ts';

/**
 * Holds the configuration in effect: the configuration that the agent started with, plus the reloadable
 * settings of the last reload.
 */
export class CurrentConfig {
  #config: AgentConfig;

  constructor(config: AgentConfig) {
    this.#config = config;
  }

  get config(): AgentConfig {
    return this.#config;
  }

  /**
   * Applies a reloaded configuration and returns the changed keys. Settings that need a restart keep their
   * old value.
   */
  update(next: AgentConfig): Omit<ConfigDifference, 'items'> {
    const difference = compareSettings(this.#config, next);
    this.#config = applyReloadable(this.#config, next);
    return difference;
  }
}
