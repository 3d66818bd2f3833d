export { addressOf } from './address.js';
export type {
  Database,
  PeerAddress,
  PeerError,
  PeerHandlers,
  PeerHub,
  PeerIdentity,
  PeerMetrics,
  PeerReply,
  PeerResponder,
  RequestHandlers,
  SnapshotSink,
  SnapshotSource,
} from './api.js';
export { ask } from './ask.js';
export { NetPeerHub } from './hub.js';
export { Lineage, type Stamp } from './lineage.js';
export { type LinkTimes, linkTimes, linkTimesFor } from './link.js';
export { isLinkReport, type LinkReport, type MeasuredLink, type RoundTrip } from './link-report.js';
export { hasTls, isGiven, type OwnView, recordCounts, withoutTls } from './member-rule.js';
export { isMembersResponse, type ListReport, type MembersResponse, type RejoinState } from './members-response.js';
export {
  isRequestKind,
  type RequestKind,
  type RequestOf,
  type ResponseOf,
  requestError,
} from './requests.js';
export { ANONYMOUS, type WaitingHandlers, WaitingPort } from './waiting-port.js';
