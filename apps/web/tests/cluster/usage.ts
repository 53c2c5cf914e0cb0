import type { Usage } from '../../src/api/schema';
import type { HandlerResult, HandlerRequest } from './handlers';
import type { Cluster, Person } from './cluster';
import type { Node } from './space';

/** Reports storage usage. The fake does not deduplicate. */
export function answerUsage(_: Cluster, { home }: Person, { what }: HandlerRequest): HandlerResult {
  if (what !== 'GET /usage') return undefined;
  const [newest, old] = sizesOf(home.root);
  const trash = home.trash.reduce((sum, { node }) => sum + sizesOf(node)[0] + sizesOf(node)[1], 0);
  const json: Usage = { newest, old, trash, purgeable: old + trash };
  return { json };
}

/** The sizes of the current versions and of all older ones. */
function sizesOf(node: Node): [number, number] {
  const [newest, ...others] = node.versions.map(({ size }) => size);
  let sizes: [number, number] = [newest ?? 0, others.reduce((sum, size) => sum + size, 0)];
  for (const each of node.children.values()) {
    const [more, older] = sizesOf(each);
    sizes = [sizes[0] + more, sizes[1] + older];
  }
  return sizes;
}
