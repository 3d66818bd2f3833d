export type {
  Database,
  PeerAddress,
  PeerError,
  PeerHandlers,
  PeerHub,
  PeerMetrics,
  PeerReply,
  PeerResponder,
  RequestHandlers,
  SnapshotSink,
  SnapshotSource,
} from './api.js';
export { ask } from './ask.js';
export { type LinkTimes, linkTimes, linkTimesFor } from './connection/link.js';
export { ANONYMOUS, type WaitingHandlers, WaitingPort } from './connection/waiting-port.js';
export { NetPeerHub } from './hub.js';
export { addressOf } from './identity/address.js';
export { Lineage, type Stamp } from './identity/lineage.js';
export { hasTls, isGiven, type OwnView, recordCounts, withoutTls } from './identity/member-rule.js';
export type { PeerIdentity } from './identity/peer-identity.js';
export { isLinkReport, type LinkReport, type MeasuredLink, type RoundTrip } from './requests/link-report.js';
export {
  isMembersResponse,
  type ListReport,
  type MembersResponse,
  type RejoinState,
} from './requests/members-response.js';
export {
  isRequestKind,
  type RequestKind,
  type RequestOf,
  type ResponseOf,
  requestError,
} from './requests/requests.js';
export { isRuleNews, type RuleNews } from './requests/rule-news.js';
