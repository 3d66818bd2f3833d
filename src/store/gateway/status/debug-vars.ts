import { hex } from '../../../base/util/bytes/hex.js';
import type { MemberApi } from '../../server/index.js';
import type { HttpHandler } from '../http.js';
import { onlyGet } from '../http.js';
import { maxFiles } from '../metrics/process.js';

/** GET /debug/vars: those of etcd's expvar values that Keel has. The command line is left out, since the path needs no authentication. */
export function varsHandler(member: MemberApi): HttpHandler {
  return onlyGet((_, respond) => {
    const vars = {
      file_descriptor_limit: finite(maxFiles()),
      memstats: memory(),
      'raft.status': raftStatus(member),
    };
    const lines = Object.entries(vars).map(([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value)}`);
    const body = `{\n${lines.join(',\n')}\n}\n`;
    respond({ status: 200, headers: { 'Content-Type': 'application/json; charset=utf-8' }, body });
  });
}

/** Memory of V8 under Go's names, in bytes. */
function memory(): Record<string, number> {
  const { rss, heapTotal, heapUsed, external, arrayBuffers } = process.memoryUsage();
  return {
    Alloc: heapUsed,
    Sys: rss,
    HeapAlloc: heapUsed,
    HeapSys: heapTotal,
    HeapIdle: heapTotal - heapUsed,
    HeapInuse: heapUsed,
    External: external,
    ArrayBuffers: arrayBuffers,
  };
}

function raftStatus(member: MemberApi): Record<string, unknown> {
  const { leader, raftTerm, raftAppliedIndex, isLearner } = member.status();
  const { isLeader, committedIndex } = member.metrics();
  return {
    id: hex(member.memberId),
    term: raftTerm,
    commit: committedIndex,
    lead: hex(leader),
    raftState: isLeader ? 'StateLeader' : 'StateFollower',
    applied: raftAppliedIndex,
    isLearner,
  };
}

/** Replaces infinity, which JSON does not have. */
function finite(value: number): number {
  return Number.isFinite(value) ? value : Number.MAX_SAFE_INTEGER;
}
