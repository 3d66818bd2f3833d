/** Users of nodes: `system:node:NAME` in the group `system:nodes`. */
import type { UserInfo } from '../../api/request.js';

const PREFIX = 'system:node:';
const GROUP = 'system:nodes';

/** Returns the node's name, or null if the user is not a node. An empty name is possible and belongs to no node. */
export function nodeOf({ username, groups }: UserInfo): string | null {
  return username.startsWith(PREFIX) && groups.includes(GROUP) ? username.slice(PREFIX.length) : null;
}
