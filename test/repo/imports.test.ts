import { describe, expect, test } from 'vitest';
import { filesUnder, importCircles, importsOf, sourceFiles } from './house.js';
import { importOffences } from './layers.js';

const sources = sourceFiles();

/** The offences of a file that lies at `path` below src/ and has these imports. */
const offencesOf = (path: string, ...specifiers: string[]) =>
  importOffences({ path: `src/${path}`, text: specifiers.map((s, i) => `import { a${i} } from '${s}';\n`).join('') });

describe('the direction of imports', () => {
  test('is respected by every file of src', () => {
    expect(sources.length).toBeGreaterThan(5);
    expect(sources.flatMap(importOffences)).toEqual([]);
  });

  test.each([
    ['store/raft/log.ts', '../server/api.js', 'store/raft does not see store/server'],
    ['store/storage/wal/wal.ts', '../../mvcc/index.js', 'store/storage does not see store/mvcc'],
    ['store/lease/lessor.ts', '../mvcc/index.js', 'store/lease does not see store/mvcc'],
    ['store/rpc/kv.ts', '../../index.js', 'store does not see index'],
    ['store/rpc/kv.ts', '../../client/index.js', 'client is for '],
    [
      'store/server/state/applier.ts',
      '../replication/pump.js',
      'store/server/state does not see store/server/replication',
    ],
    ['store/server/requests/reads.ts', '../start/run.js', 'store/server/requests does not see store/server/start'],
    ['store/server/api.ts', './state/alarms.js', 'store/server/api does not see store/server/state'],
    ['store/server/start/run.ts', '../index.js', 'store/server/start does not see store/server/index'],
    ['store/server/start/run.ts', '../../../base/env/real-env.js', 'base/env is for '],
    ['store/peer/identity/handshake.ts', '../api.js', 'store/peer/identity does not see store/peer/api'],
    ['store/peer/hub.ts', '../../base/h2/index.js', 'base/h2 is for '],
    ['base/util/rng.ts', '../wire/index.js', 'base/util does not see base/wire'],
    ['base/h2/frame.ts', '../wire/index.js', 'base/h2 does not see base/wire'],
    ['cli/keel.ts', '../sim/selftest/main.js', 'cli does not see sim'],
    ['cli/keel.ts', '../store/rpc/kv.js', 'cli sees only '],
    ['cli/keelutl/save.ts', '../keelctl/rpc.js', 'cli/keelutl does not see cli/keelctl'],
    ['tools/undo/plan.ts', '../../cli/common/context.js', 'tools does not see cli'],
    ['sim/env/cluster.ts', '../../base/env/real-env.js', 'base/env is for '],
    [
      'sim/selftest/workload/lister.ts',
      '../invariants/oracle.js',
      'sim/selftest/workload does not see sim/selftest/invariants',
    ],
    ['sim/index.ts', './selftest/options.js', 'sim/index does not see sim/selftest'],
    ['sim/user/run.ts', '../selftest/faults/copies.js', 'sim/user does not see sim/selftest'],
    ['sim/env/cluster.ts', '../../ui/api/kv.js', 'ui is for itself'],
    ['client/namespace.ts', '../store/server/api.js', 'client does not see store'],
    ['cluster/status.ts', '../store/server/api.js', 'cluster sees only '],
    ['testing/cluster.ts', '../index.js', 'testing sees only '],
    ['ui/views/app.tsx', '../../base/util/bytes/hex.js', 'ui does not see base'],
    ['ui/bench/main.tsx', '../../tools/bench/results/result.js', 'ui does not see tools'],
    ['kube/apiserver/registry/codec.ts', '../../../store/mvcc/index.js', 'kube sees only '],
    ['kube/apiserver/kinds/kind.ts', '../rest/resource.js', 'kube/apiserver/kinds does not see kube/apiserver/rest'],
    ['kube/api/object.ts', '../apiserver/kinds/kind.js', 'kube/api does not see kube/apiserver'],
    ['kube/api/object.ts', './cel/index.js', 'kube/api/object does not see kube/api/cel'],
    ['kube/scheduler/queue.ts', '../controllers/pods.js', 'kube/scheduler does not see kube/controllers'],
    ['store/raft/log.ts', '../helpers/x.js', 'store/helpers has no place in LAYERS'],
    ['helpers/x.ts', '../base/util/bytes/hex.js', 'helpers has no place in LAYERS'],
    ['store/raft/log.ts', '../../../test/support/vitest/fc.js', 'outside of src'],
    ['store/raft/log.ts', './progress', 'a relative import ends in .js'],
    ['store/server/api.ts', 'classic-level', 'classic-level is for base/env'],
    ['store/server/api.ts', 'lodash/map', 'lodash is not a package that src may use'],
    ['cli/keel.ts', 'fs', 'write node:fs'],
  ])('%s may not import %s', (path, specifier, why) => {
    expect(offencesOf(path, specifier)).toEqual([
      expect.stringContaining(`src/${path}:1: imports ${specifier}: ${why}`),
    ]);
  });

  test.each([
    ['store/raft/log.ts', '../../base/wire/index.js', '../../base/util/rng.js', './progress.js'],
    ['store/server/replication/pump.ts', '../state/applier.js', '../api.js', '../../raft/index.js'],
    ['cli/keel.ts', '../index.js', '../client/index.js', '../base/env/real-env.js', 'node:fs'],
    ['index.ts', './store/embed/start-member.js', './client/index.js'],
    ['sim/env/cluster.ts', '../../store/server/index.js', '../../client/core/watcher.js'],
    ['kube/app/start-kube.ts', '../controllers/pods.js', '../apiserver/http/index.js', '../../client/index.js'],
    ['kube/apiserver/authn/chain.ts', '../authz/index.js', '../kinds/kind.js', '../../api/object.js'],
  ])('%s may import what lies below it', (path, ...specifiers) => {
    expect(offencesOf(path, ...specifiers)).toEqual([]);
  });

  test('is checked for every form of import', () => {
    const text = `
      import type { A } from './a.js';
      import b, { type C } from './b.js';
      import './c.js';
      export * from './d.js';
      export type { E } from './e.js';
      const f = await import('./f.js');
      type G = import('./g.js').G;
      // import h from './h.js';
      const i = "import i from './i.js'";
    `;
    const imports = importsOf({ path: 'src/x.ts', text });
    expect(imports.map((i) => i.specifier)).toEqual(['a', 'b', 'c', 'd', 'e', 'f', 'g'].map((x) => `./${x}.js`));
    expect(imports.filter((i) => i.typeOnly).map((i) => i.specifier)).toEqual(['./a.js', './e.js', './g.js']);
    expect(imports[1]!.line).toBe(3);
  });
});

describe('import cycles', () => {
  test('do not exist in src, even for types', () => {
    expect(importCircles(sources)).toEqual([]);
  });

  test('do not exist in bench', () => {
    expect(importCircles(filesUnder('bench', '.ts'))).toEqual([]);
  });

  test('a circle through a .tsx file is found', () => {
    const view = { path: 'src/ui/view.tsx', text: "import { a } from './state.js'; export const b = <p>{a}</p>;" };
    const state = { path: 'src/ui/state.ts', text: "import { b } from './view.js';" };
    expect(importCircles([view, state])).toEqual(['src/ui/view.tsx -> src/ui/state.ts -> src/ui/view.tsx']);
  });

  test('are reported with their files', () => {
    const file = (name: string, text: string) => ({ path: `src/x/${name}.ts`, text });
    const start = file('start', "import { a } from './a.js';");
    const a = file('a', "export { b } from './b.js';");
    const b = file('b', "import { a } from './a.js'; import fs from 'node:fs';");
    expect(importCircles([start, a, b])).toEqual(['src/x/a.ts -> src/x/b.ts -> src/x/a.ts']);
    const typesOfA = file('b', "import type { a } from './a.js';");
    expect(importCircles([start, a, typesOfA])).toHaveLength(1);
  });
});
