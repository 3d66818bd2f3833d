import type { CtlResult } from '../../support/programs/ctl.js';
import { HEX_ID } from '../../support/programs/hex-id.js';
import type { Cluster } from '../../support/servers/cluster.js';

/** Words as a shell has them; single quotes take all as it stands. */
export function split(text: string): string[] {
  return (text.match(/'[^']*'|\S+/g) ?? []).map((w) => (w.startsWith("'") ? w.slice(1, -1) : w));
}

/** Decodes the bytes of a CtlResult. */
export function utf8(latin1: string): string {
  return Buffer.from(latin1, 'latin1').toString('utf8');
}

/** Lines, and members of a list, in the order of the alphabet. */
export function inOrder(r: CtlResult): CtlResult {
  const list = (text: string) => text.split(',').sort().join(',');
  const text = r.out.replace(/(ETCD_INITIAL_CLUSTER=")([^"]*)/, (_, name: string, value: string) => name + list(value));
  return { ...r, out: text.split('\n').sort().join('\n') };
}

/** Masks the values that differ between stores, and the log lines of etcd's client. */
export function mask(r: CtlResult, cluster: Cluster, captured: Record<string, string>): CtlResult {
  const member = cluster.members[0]!;
  const text = (from: string): string => {
    let to = utf8(from)
      .split('\n')
      .filter(
        (line) => !/"(etcd-client|client)","caller"|"caller":"(snapshot|cli\/keelctl\/cluster\/maintenance)/.test(line),
      )
      .join('\n');
    to = to.replaceAll('etcdctl', 'keelctl');
    for (const [name, value] of Object.entries(captured)) {
      if (value === '') continue;
      // etcdctl pads an id to 16 places with spaces, and one id in 16 is shorter.
      to = to.replaceAll(` ${value.padStart(16)}`, ` {${name}}`).replaceAll(value, `{${name}}`);
      // The same id as a decimal.
      if (name === 'L') to = to.replaceAll(String(BigInt(`0x${value}`)), `{${name}}`);
    }
    return (
      to
        .replaceAll(String(member.clientPort), 'CLIENT')
        .replaceAll(String(member.peerPort), 'PEER')
        .replace(/"(cluster_id|member_id|ID|leader)":("?)[0-9a-f]+/g, '"$1":$2N')
        .replace(/"(ClusterID|MemberID|ID)" : [0-9a-f]+/g, '"$1" : N')
        .replace(new RegExp(` *${HEX_ID}`, 'g'), ' HEX')
        .replace(/"(ts|caller|stacktrace)":"[^"]*",?/g, '')
        .replace(/,?\}/g, '}')
        .replace(/\d+(\.\d+)?(ms|µs|s)\b/g, 'TOOK')
        // Boxes are as wide as the ids in them.
        .replace(/─+/g, '─')
        .replace(/^│.*│$/gm, (row) => row.replace(/ +/g, ' '))
        // Lease ids are the server's choice, so no two stores have the same hash.
        .replace(/"hash":\d+/g, '"hash":N')
        .replace(/"Hash" : \d+/g, '"Hash" : N')
        .replace(/"HashRevision" : \d+/g, '"HashRevision" : R')
        .replace(/^(\S+CLIENT, \d+), \d+$/gm, '$1, R')
        .replace(/^(\S+CLIENT), \d+/gm, '$1, N')
        .replace(/"(ttl|TTL)":9\d\d/g, '"$1":TTL')
        .replace(/remaining\(\w+\)/g, 'remaining(TTL)')
        .replace(/"TTL" : 9\d\d/g, '"TTL" : TTL')
        .replace(/"(dbSize|dbSizeInUse|raftIndex|raftAppliedIndex)":\d+/g, '"$1":N')
    );
  };
  return { code: r.code, out: protobuf(r.out) ? 'PROTOBUF' : text(r.out), err: text(r.err) };
}

/** Marshalled answers hold ids: their length is compared elsewhere. */
function protobuf(out: string): boolean {
  return /^[\n\b]/.test(out) && out.includes('\b');
}
