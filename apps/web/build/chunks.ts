import { join } from 'node:path';
import type { Rolldown } from 'vite';

const isInBoot = importedBy('src/main.tsx');
const isInApp = importedBy('src/start.tsx');
const isInLaterViews = importedBy('src/views/later-views.ts');

/**
 * Bundles all that a start needs into two files, which would otherwise be sixty. `app` is separate because it may run
 * only once the translations have loaded. Views share class names, so it has the later views' style sheets too.
 */
export const START_CHUNKS: Rolldown.CodeSplittingGroup[] = [
  { debugName: 'boot', name: (id, context) => (isInBoot(id, context) ? 'boot' : null), priority: 1 },
  {
    debugName: 'app',
    name: (id, context) =>
      isInApp(id, context) || (id.endsWith('.css') && isInLaterViews(id, context)) ? 'app' : null,
  },
];

/** Tells whether `root` imports a module statically, at any depth. */
function importedBy(root: string) {
  let reached: Set<string> | undefined;
  return (id: string, context: Rolldown.ChunkingContext): boolean => {
    const importsOf = (importer: string) => context.getModuleInfo(importer)?.importedIds ?? [];
    if (reached === undefined) {
      reached = new Set(importsOf(join(import.meta.dirname, '..', root)));
      for (const each of reached) for (const imported of importsOf(each)) reached.add(imported);
    }
    return reached.has(id);
  };
}
