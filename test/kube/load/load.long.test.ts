import { describe } from 'vitest';
import { needs } from '../../support/vitest/tiers.js';
import { loadSuite } from './load-suite.js';

const SIZE = { creates: 1000, watchers: 200 };

describe('load on an embedded member', () => loadSuite('embedded', SIZE));
describe('load on a real etcd', needs('etcd'), () => loadSuite('etcd', SIZE));
