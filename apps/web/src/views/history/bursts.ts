import type { FileVersion } from '../../api/schema';

/** A longer pause starts another burst. */
const PAUSE_MAX_MS = 5 * 60_000;

/** Groups versions, newest first, that were typed in one go. A pinned one is never hidden behind another. */
export function burstsOf(versions: readonly FileVersion[]): [FileVersion, ...FileVersion[]][] {
  const bursts: [FileVersion, ...FileVersion[]][] = [];
  for (const version of versions) {
    const burst = bursts.at(-1);
    const later = burst?.at(-1);
    const isClose = later && later.committed - version.committed <= PAUSE_MAX_MS;
    if (burst && isClose && isTyped(later) && isTyped(version) && version.pin === null) burst.push(version);
    else bursts.push([version]);
  }
  return bursts;
}

function isTyped({ contributors }: FileVersion): boolean {
  return contributors.length > 0;
}
