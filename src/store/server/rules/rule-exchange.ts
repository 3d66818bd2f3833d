import type { PeerHub, RequestOf, RuleNews } from '../../peer/index.js';
import { isRuleNews } from '../../peer/index.js';
import type { MemberAnswer } from '../api.js';
import { whyNoAnswer } from '../requests/cluster-traffic.js';
import type { Membership } from '../state/membership.js';

export interface ExchangeParts {
  readonly memberId: bigint;
  readonly hub: PeerHub;
  readonly membership: Membership;
}

/** The answer of each other member. */
export type Answers = ReadonlyMap<bigint, MemberAnswer>;

/** Sends news of rules to all other members, and passes on what each knows about the same keys. */
export function exchange(
  { memberId, hub, membership }: ExchangeParts,
  question: RequestOf<'rules'>,
  timeoutMs: number,
  hear: (news: readonly RuleNews[]) => void,
  done: (answers: Answers) => void,
): void {
  const peers = membership.list().filter(({ id }) => id !== memberId);
  const answers = new Map<bigint, MemberAnswer>();
  if (peers.length === 0) return done(answers);
  for (const { id } of peers) {
    hub.request(id, 'rules', question, timeoutMs, (err, news: unknown) => {
      const hasConfirmed = isRuleNews(news);
      if (hasConfirmed) hear(news);
      answers.set(id, hasConfirmed ? 'confirmed' : whyNoAnswer(hub, id, err?.code));
      if (answers.size === peers.length) done(answers);
    });
  }
  hub.flush();
}

/** Whether no present member can still hold an older change than those that were sent. An etcd or an older Keel holds none. */
export function isEverywhere({ memberId, membership }: ExchangeParts, answers: Answers): boolean {
  return membership.list().every(({ id }) => {
    const answer = answers.get(id);
    return id === memberId || answer === 'confirmed' || answer === 'etcd' || answer === 'older';
  });
}
