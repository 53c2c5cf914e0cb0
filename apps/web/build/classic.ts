/**
 * Moves the code of the `app` chunk into a classic script. Chromium keeps the compiled code of such a script in a service
 * worker's cache, but compiles a module again at every start. The chunk remains, and exports what the script returns.
 */
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { analyze } from 'eslint-scope';
import type { Plugin, Rolldown } from 'vite';

type Program = ReturnType<Rolldown.PluginContext['parse']>;

const CHUNK = 'app';
const GLOBAL = 'self.evaluateApp';
/** Without it, the compiled code would lack all functions that the script has not called by its end. */
const COMPILE_HINT = '//# allFunctionsCalledOnLoad';

export function classic(): Plugin {
  return {
    name: 'classic',
    apply: 'build',
    // Both files are cached for good, and the script is named after the chunk.
    augmentChunkHash: ({ name }) => (name === CHUNK ? readFileSync(import.meta.filename, 'utf8') : undefined),
    generateBundle: {
      order: 'post',
      handler(_, bundle) {
        const chunks = Object.values(bundle).filter((file) => file.type === 'chunk');
        const app = chunks.find(({ name }) => name === CHUNK) ?? this.error(`there is no chunk '${CHUNK}'`);
        for (const { code, fileName } of [app, ...chunks.filter((it) => app.imports.includes(it.fileName))]) {
          const [name] = changingExports(this.parse(code, { range: true }));
          if (name !== undefined) this.error(`${fileName} exports ${name}, which changes: export a getter`);
        }
        const fileName = classicScriptOf(app) ?? '';
        const [source, rest] = split(app.code, this.parse(app.code), posix.basename(fileName));
        // It refuses what only a module may do, such as a top-level `await`.
        this.parse(source, { sourceType: 'script' });
        this.emitFile({ type: 'asset', fileName, source });
        app.code = rest;
      },
    },
  };
}

/** The file that a chunk's code has moved to, if any. */
export function classicScriptOf({ name, fileName }: Rolldown.OutputChunk): string | undefined {
  return name === CHUNK ? fileName.replace(/\.js$/, '.classic.js') : undefined;
}

/** The script, and what is left of the module. */
function split(code: string, { body }: Program, scriptName: string): [string, string] {
  const imports = body.filter((node) => node.type === 'ImportDeclaration');
  const exports = body.filter((node) => node.type === 'ExportNamedDeclaration');
  const others = body.filter(({ type }) => type !== 'ImportDeclaration' && type !== 'ExportNamedDeclaration');
  const textOf = (nodes: { start: number; end: number }[]) =>
    nodes.map(({ start, end }) => code.slice(start, end)).join('\n');
  const inputs = imports.flatMap(({ specifiers }) => specifiers.map(({ local }) => local.name)).join();
  const outputs = [...exportedNames(body)].join();
  const statements = textOf(others).replaceAll('import.meta.url', 'moduleUrl');
  return [
    `${COMPILE_HINT}\n'use strict';${GLOBAL}=function(moduleUrl,${inputs}){${statements}\nreturn[${outputs}]}`,
    `${textOf(imports)}
await new Promise((onload, onerror) => {
  const src = new URL('${scriptName}', import.meta.url);
  document.head.append(Object.assign(document.createElement('script'), { src, crossOrigin: '', onload, onerror }));
});
const [${outputs}] = ${GLOBAL}(import.meta.url,${inputs});
${textOf(exports)}`,
  ];
}

function exportedNames(body: Program['body']): Set<string> {
  const specifiers = body.flatMap((node) => (node.type === 'ExportNamedDeclaration' ? node.specifiers : []));
  return new Set(specifiers.flatMap(({ local }) => (local.type === 'Identifier' ? [local.name] : [])));
}

/** Those that a function assigns to. The script exchanges values, so their importers would miss the change. */
function changingExports(program: Program): string[] {
  const options = { sourceType: 'module', ecmaVersion: 2024, fallback: 'iteration' } as const;
  const module = analyze(program as Parameters<typeof analyze>[0], options).globalScope?.childScopes[0];
  return [...exportedNames(program.body)].filter((name) =>
    module?.set.get(name)?.references.some((use) => use.isWrite() && use.from.variableScope !== module),
  );
}
