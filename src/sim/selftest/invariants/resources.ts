/** Resources of a member that are checked (store/server/metrics.ts). */
export interface Held {
  readonly name: string;
  readonly watchStreams: number;
  readonly watchers: number;
  readonly proposalsPending: number;
  /** Timers and other pending events of its process. */
  readonly events: number;
  readonly connections: number;
}

export interface Limits {
  /** Limits for all members together. */
  readonly streams: number;
  readonly watchers: number;
  /** Limits for each member. */
  readonly connections: number;
  readonly events: number;
}

/**
 * I16, once clients are idle: all members together have no more watch streams and watchers than the clients, no pending
 * proposals, and few timers and connections. Resources leaked by broken connections, moves and restarts would add up
 * here.
 * @returns the first exceeded limit, for a report
 */
export function leakedResources(members: readonly Held[], limits: Limits): string | null {
  const text = (what: 'watchStreams' | 'watchers'): string =>
    members.map((member) => `${member[what]} at ${member.name}`).join(', ');
  const sum = (what: 'watchStreams' | 'watchers'): number => members.reduce((n, member) => n + member[what], 0);
  if (sum('watchStreams') > limits.streams) {
    return `${text('watchStreams')}: ${limits.streams} clients can have a watch stream`;
  }
  if (sum('watchers') > limits.watchers) return `${text('watchers')}: there are ${limits.watchers} watches`;
  const holder = members.find((member) => member.proposalsPending > 0);
  if (holder !== undefined) return `${holder.name} holds ${holder.proposalsPending} proposals, and nobody has any`;
  for (const { name, connections, events } of members) {
    if (connections > limits.connections) return `${name} holds ${connections} connections, not ${limits.connections}`;
    if (events > limits.events) return `${name} waits for ${events} timers and events, not ${limits.events}`;
  }
  return null;
}
