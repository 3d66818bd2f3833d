import type { FuzzTarget } from '../target.js';
import { bbolt } from './bbolt.js';
import { etcdStreams } from './etcd-streams.js';
import { h2 } from './h2.js';
import { hpack } from './hpack.js';
import { importFiles } from './import-files.js';
import { jsonGateway } from './json.js';
import { levelTables } from './level-tables.js';
import { member, memberRoot } from './member.js';
import { peerFrames } from './peer-frames.js';
import { peerHttp } from './peer-http.js';
import { protobuf } from './protobuf.js';
import { smallParsers } from './small-parsers.js';
import { snapshot } from './snapshot.js';
import { wal } from './wal.js';

export const STORE_TARGETS: readonly FuzzTarget[] = [
  h2,
  hpack,
  peerHttp,
  peerFrames,
  etcdStreams,
  protobuf,
  jsonGateway,
  bbolt,
  wal,
  snapshot,
  levelTables,
  smallParsers,
  importFiles,
  member,
  memberRoot,
];
