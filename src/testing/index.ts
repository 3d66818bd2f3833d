/** Real servers for tests: `import { startTestCluster } from 'keel/testing'`. See docs/store/testing.md. */

import { RealDate } from '../base/util/time/real-timers.js';
import { useGrpc } from '../client/transport/grpc-transport.js';
import { loadRealTimeGrpc } from './real-time-grpc.js';

export {
  startTestCluster,
  startTestMember,
  type TestClientLink,
  type TestCluster,
  type TestClusterMember,
  type TestClusterOptions,
  type TestCutOptions,
  type TestMember,
  type TestMemberOptions,
  type TestSlowOptions,
} from './cluster.js';
export type { Flags } from './keeper-api.js';
export { startTestKube, type TestKube, type TestKubeOptions } from './kube.js';

// For the clients of the code under test too.
useGrpc(loadRealTimeGrpc, RealDate.now);
