/** What happens on the recorded disk. This code runs in the guest. */

import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { KEEL_PROGRAM } from '../../../support/programs/binaries.js';
import { call } from '../gateway.js';
import { runProgram } from '../host.js';
import { compact } from '../ledger.js';
import { clientPort } from './cluster-options.js';
import type { Recorder } from './recorder.js';
import { RECORDED_DIR } from './recorder.js';

export interface Scenario {
  /** Power cuts are drawn from the call of `recorder.begin` to the end. */
  play(recorder: Recorder): Promise<void>;
  /** The recorded member is one of three. After a crash it starts with `survivor`, and `leader` is lost. */
  readonly hasPeers?: boolean;
  /** Nothing was acknowledged when it begins, and a start may be refused with this text until something is. */
  readonly refusal?: string;
}

const PORT = clientPort('recorded');
const program = (name: string, ...args: string[]) =>
  runProgram(process.execPath, [join(dirname(KEEL_PROGRAM), `${name}.js`), ...args]);

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'first-start': {
    async play(recorder) {
      await recorder.begin();
      await recorder.start('recorded');
      await recorder.write(2);
    },
  },

  puts: {
    async play(recorder) {
      const member = await recorder.start('recorded');
      await recorder.begin();
      await recorder.write(30);
      // The next start repairs the end of the WAL, and turns LevelDB's log into a table.
      await member.kill9();
      await recorder.start('recorded');
      await recorder.write(10);
    },
  },

  compaction: {
    async play(recorder) {
      await recorder.start('recorded');
      await recorder.fill(400);
      await recorder.begin();
      await Promise.all([compact(recorder.ledger, PORT), recorder.write(3)]);
      await recorder.untilQuiet();
      await recorder.write(2);
    },
  },

  defragmentation: {
    async play(recorder) {
      await recorder.start('recorded');
      await recorder.fill(200);
      await compact(recorder.ledger, PORT);
      await recorder.fill(50);
      await recorder.begin();
      await Promise.all([call(PORT, 'maintenance/defragment', {}), recorder.write(3)]);
      await recorder.untilQuiet();
      await recorder.write(2);
    },
  },

  snapshot: {
    hasPeers: true,
    async play(recorder) {
      const names = ['recorded', 'survivor', 'leader'] as const;
      const [recorded, survivor] = await Promise.all(names.map((name) => recorder.start(name)));
      await recorder.fill(10);
      await recorded?.stop();
      await recorder.fill(150, clientPort('leader'));
      await recorder.begin();
      const behind = await recorder.start('recorded');
      assert.match(behind.log(), /applied snapshot/, 'the member has caught up without a snapshot');
      // From here on, the quorum of each write includes the recorded disk.
      await survivor?.stop();
      await recorder.write(3, clientPort('leader'));
    },
  },

  restore: {
    refusal: 'holds a restore that did not finish',
    async play(recorder) {
      const source = await recorder.start('survivor');
      await recorder.fill(100, clientPort('survivor'));
      const file = join(recorder.otherDisk, 'snapshot.db');
      await program('keelctl', `--endpoints=127.0.0.1:${clientPort('survivor')}`, 'snapshot', 'save', file);
      await source.kill9();
      await recorder.begin({ isEmpty: true });
      const { identity } = (await recorder.clusterOf('recorded')).first;
      await program('keelutl', 'snapshot', 'restore', file, ...identity);
      await recorder.mark();
      await recorder.start('recorded');
      await recorder.write(2);
    },
  },

  import: {
    async play(recorder) {
      const etcd = await recorder.start('recorded', 'etcd');
      await recorder.fill(100);
      await etcd.stop();
      // etcd does not sync the folders that it creates.
      await runProgram('sync', ['--file-system', RECORDED_DIR]);
      await recorder.begin();
      const member = await recorder.start('recorded');
      assert.match(member.log(), /imported etcd's data/);
      await recorder.write(2);
    },
  },
};
