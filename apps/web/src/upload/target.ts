/** Where a queued file goes, and what it may replace. The service worker follows the same rule. */
import { copyName } from './names';

interface Queued {
  readonly names: readonly string[];
  answer?: string | undefined;
  copy: number;
  existing?: string | undefined;
}

/** It replaces only the content that the user was asked about. For "keep both", the name has a number. */
export function targetOf({ names, answer, copy, existing }: Queued, into: { ns: string; path: string }) {
  const name = answer === 'keep-both' ? copyName(names.at(-1) ?? '', copy) : (names.at(-1) ?? '');
  const etag = answer === 'replace' ? existing : undefined;
  const to = { ns: into.ns, path: `${into.path.replace(/\/$/, '')}/${name}` };
  return { to, isNew: etag === undefined, etag };
}
