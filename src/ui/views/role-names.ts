import type { Role } from '../state/spans.js';

export const ROLE_NAMES: Readonly<Record<Role, string>> = {
  leader: 'Leader',
  follower: 'Follower',
  learner: 'Learner',
  stale: 'Stale leader',
  leaderless: 'Knows no leader',
  silent: 'Does not respond',
  unstarted: 'Not started yet',
  blocked: 'New: reload to see it',
};
