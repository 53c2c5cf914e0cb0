import type { DiskView, NodeView } from '../../api/schema';

/** A physical file system, which may hold several of a node's disks. */
export interface Drive {
  disks: DiskView[];
  used: number;
  free: number;
}

export function drivesOf({ disks: all }: NodeView): Drive[] {
  // A node that is down names no device.
  return [...Map.groupBy(all, (disk) => disk.device || disk).values()].map((disks) => ({
    disks,
    used: disks.reduce((sum, { used }) => sum + used, 0),
    free: Math.max(...disks.map(({ free }) => free)),
  }));
}

/** How many drives may fail, whichever they are, if `spareDisks` disks may. */
export function countSpareDrives(
  drives: readonly { disks: readonly unknown[] }[],
  spareDisks: number,
): number {
  const sizes = drives.map(({ disks }) => disks.length).sort((a, b) => b - a);
  let lost = 0;
  return sizes.filter((size) => (lost += size) <= spareDisks).length;
}
