import { loadSafely } from './open-files.ts';

/**
 * Returns a function that loads a module on its first call, and afterwards returns the module without a
 * promise. Even for a loaded module, `import()` costs some microseconds and kilobytes, which is more than the
 * rest of a small request.
 */
export function lazyImport<Module>(load: () => Promise<Module>): () => Promise<Module> | Module {
  let loaded: { readonly module: Module } | null = null;
  return () => {
    if (loaded !== null) return loaded.module;
    // After a failure, the next call tries again.
    return loadSafely(load).then((module) => {
      loaded = { module };
      return module;
    });
  };
}
