/** The path below which the app is served, such as `/cloud`; empty at the root. Every script is in its `assets`. */
export const BASE = /^(.*)\/assets\/[^/]+$/.exec(new URL(import.meta.url).pathname)?.[1] ?? '';
