import { describe } from 'vitest';
import { needs } from '../../support/tiers.js';
import { loadSuite } from './load-suite.js';

const SIZE = { creates: 1000, watchers: 200 };

describe('over a member of our own', () => loadSuite('embedded', SIZE));
describe('over a real etcd', needs('etcd'), () => loadSuite('etcd', SIZE));
