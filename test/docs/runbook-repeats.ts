/** Gives the runbook's restore and its recovery of the quorum a second time, and then lets members of the earlier clusters come back. */
import type { Step } from '../support/docs/docs.js';

/** The second time, members get their settings from a configuration file, in which `--flag` becomes `flag: true`. */
const USE_FILES = `
WITH_FLAGS=$(declare -f member)
member() {
  cat >"$1.yaml" <<END
name: $1
data-dir: $1.keel
listen-client-urls: http://127.0.0.1:$2
advertise-client-urls: http://127.0.0.1:$2
listen-peer-urls: http://127.0.0.1:$3
initial-advertise-peer-urls: http://127.0.0.1:$3
END
  for flag in "\${@:4}"; do echo "\${flag#--}: true" >>"$1.yaml"; done
  keel server --config-file "$1.yaml" >>"$1.log" 2>&1 &
}`;
const USE_FLAGS = 'eval "$WITH_FLAGS"';

const SPOIL_KEYS = String.raw`
SEEN=$(keelctl put greeting spoilt -w json | sed 's/.*"revision":\([0-9]*\).*/\1/')
keelctl --endpoints 127.0.0.1:32379 get greeting`;

/** The third member starts with its directory of the first restore, and then again with that of the second. */
const FIRST_RESTORE_RETURNS = `
keelctl watch greeting --rev $((SEEN + 1)) || true
kill $!; wait $! || true
mv m3.keel m3.second; mv "m3.before-$NOW" m3.keel; : >m3.log
member m3 32379 32380
until grep 'cluster ID mismatch' m3.log; do sleep 0.2; done
until keelctl get greeting; do sleep 0.2; done
kill $!; wait $! || true
mv m3.keel m3.first; mv m3.second m3.keel
member m3 32379 32380`;

/** The forced cluster gets a second member, and loses it. */
const LOSE_QUORUM_AGAIN = `
keelctl --command-timeout 30s member add m2 --peer-urls=http://127.0.0.1:22380
member m2 22379 22380 --initial-cluster m1=http://127.0.0.1:2380,m2=http://127.0.0.1:22380 --initial-cluster-state existing
until keelctl --endpoints 127.0.0.1:22379 put between kept; do sleep 0.2; done
kill -9 $(jobs -p); wait || true
${USE_FILES}
member m1 2379 2380`;

/** One member of each loss comes back. Both learn that they were removed, and exit. The page goes on with m1 as its last job. */
const LOST_MEMBERS_RETURN = `
mv m3.lost m3.keel
(member m2 22379 22380; member m3 32379 32380; wait)
keelctl get between
echo "members: $(keelctl member list | grep -c .)"`;

export function withRepeats(steps: readonly Step[]): Step[] {
  const restore = steps.find(({ block }) => block.text.includes('snapshot restore backup.db'));
  const force = steps.find(({ block }) => block.text.includes('member m1 2379 2380 --force-new-cluster'));
  if (restore === undefined || force === undefined) throw new Error('the runbook lacks a procedure that is repeated');
  return steps.flatMap((step) => {
    const shell = (text: string, ...prints: string[]): Step => ({ block: { ...step.block, text }, prints });
    if (step === restore) {
      const returns = shell(FIRST_RESTORE_RETURNS, '...required revision has been compacted...', 'hello');
      return [step, shell(SPOIL_KEYS, 'spoilt'), shell(USE_FILES), step, returns, shell(USE_FLAGS)];
    }
    if (step !== force) return [step];
    return [step, shell(LOSE_QUORUM_AGAIN), step, shell(LOST_MEMBERS_RETURN, 'kept', 'members: 1'), shell(USE_FLAGS)];
  });
}
