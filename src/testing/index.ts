/** Real servers for tests: `import { startTestCluster } from 'keel/testing'`. See docs/testing.md. */
export {
  startTestCluster,
  startTestMember,
  type TestCluster,
  type TestClusterMember,
  type TestClusterOptions,
  type TestMember,
  type TestMemberOptions,
} from './cluster.js';
export type { Flags } from './keeper-api.js';
