import type { AgentConfig } from '../agent-config.ts';
import { applyReloadable, type ConfigDifference, compareSettings } from './config-diff.ts';

/** The configuration in effect: that of the start, with the reloadable settings of the last reload. */
export class CurrentConfig {
  #config: AgentConfig;

  constructor(config: AgentConfig) {
    this.#config = config;
  }

  get config(): AgentConfig {
    return this.#config;
  }

  /** Returns the keys that have changed. Those that need a restart keep their value. */
  update(next: AgentConfig): Omit<ConfigDifference, 'items'> {
    const difference = compareSettings(this.#config, next);
    this.#config = applyReloadable(this.#config, next);
    return difference;
  }
}
