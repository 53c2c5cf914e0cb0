import type { Page } from 'playwright-core';
import type { Overview } from '../../src/api/schema';
import { patchAnswers } from './routes';

/**
 * Shows the node as three, in two zones and with traffic, and applies `change`. Real ones would take a
 * cluster of several processes under steady load, and a wait for each failure to be noticed.
 */
export function showThreeNodes(page: Page, change: (overview: Overview) => void) {
  let received = 0;
  return patchAnswers<Overview>(page, /^GET \/cluster$/, (real) => {
    // Enough for "MB/s", even if the page is slow to ask again.
    received += 100e6;
    const nodes = real.nodes.flatMap((node) =>
      ['attic', 'attic', 'cellar'].map((zone, index) => ({
        ...node,
        ...{ id: String(index + 1), address: `10.0.0.${index + 1}:7400`, zone, received },
        disks: node.disks
          .slice(2 * index, 2 * index + 2)
          .map((disk) => ({ ...disk, path: `/srv/disk${disk.id}`, device: disk.id })),
      })),
    );
    const overview = { ...real, nodes, notes: [] };
    change(overview);
    return overview;
  });
}

export function takeFirstNodeDown(overview: Overview) {
  Object.assign(overview.nodes[0] ?? {}, { is_up: false, problem: 'down', received: 0 });
  overview.problems.push('node 1 (attic, 10.0.0.1:7400) is down: silent for 12 s');
}
