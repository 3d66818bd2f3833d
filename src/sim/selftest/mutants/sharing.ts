/** Bugs of calls that share a request. */
import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

const settings = focus(['crash'], { others: { core: 4 }, loadMs: 20_000, opsPerSecond: 200 });

export const SHARING_MUTANTS: readonly Mutant[] = [
  {
    name: 'client-repeats-writes-of-a-broken-request',
    breaks: 'the client sends all calls of a shared request again if that request breaks, also the writes',
    settings,
    edits: [
      {
        file: 'client/core/sharing/shared-request.js',
        from: 'call.end(unknown, null);',
        to: 'this.#owner.sendSingly(call);',
      },
    ],
  },
  {
    name: 'server-numbers-results-in-their-order',
    breaks: 'the results of a shared request go to its calls in the order in which they are ready',
    settings,
    edits: [
      {
        file: 'store/rpc/services/batch.js',
        from: 'this.#ready.push(result);',
        to: 'this.#ready.push({ ...result, call: (this.sent = (this.sent ?? -1) + 1) });',
      },
    ],
  },
];
