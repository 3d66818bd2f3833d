// @module-tag extended
/** Follows "Recovering" on the page about Compose. Processes with the settings of compose.yaml stand in for its containers. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { parse } from 'yaml';
import { Section } from '../suites/guest/manual/page.js';
import type { Step } from '../support/docs/docs.js';
import { run } from '../support/docs/docs-shell.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { needsSystem } from '../support/vitest/systems.js';

const { services } = parse(readFileSync(join(REPO_ROOT, 'deploy/compose/compose.yaml'), 'utf8'), { merge: true });
const ENDPOINTS = '127.0.0.1:12379,127.0.0.1:22379,127.0.0.1:32379';

/** `docker compose stop`, and `docker compose run --rm -T SERVICE COMMAND...`. A folder is the volume of each service. */
const DOCKER = `mkdir keel-0 keel-1 keel-2
docker() {
  case $2 in
    stop) kill $(jobs -p); wait || true ;;
    run) (cd "$5" && "\${@:6}") ;;
    *) false ;;
  esac
}`;

const step = (text: string, ...prints: string[]): Step => ({
  block: { page: 'docs/deploy/compose.md', line: 0, language: 'sh', text, notRun: undefined },
  prints,
});

/** Does what `docker compose up --wait` does after this line was added to the settings of all members. */
function up(addedLine = '{}'): Step {
  const starts = Object.entries<{ environment: object }>(services).map(([name, { environment }], i) => {
    const variables = Object.entries({ ...environment, ...parse(addedLine) })
      .map(([key, value]) => `${key}="${value}"`)
      .join(' ')
      .replaceAll('0.0.0.0:', `127.0.0.1:${i + 1}`)
      .replace(/keel-(\d):/g, (_, index) => `127.0.0.1:${Number(index) + 1}`)
      // All members need the same URL for a restore, and each runs in its own folder.
      .replace('file:///var/lib/etcd', 'file:///proc/self/cwd')
      .replaceAll('/var/lib/etcd', '$PWD');
    return `(cd ${name} && exec env ${variables} keel server) >>${name}.log 2>&1 &`;
  });
  const wait = `until keelctl --endpoints ${ENDPOINTS} endpoint health; do sleep 0.5; done`;
  return step(['[ -z "$(jobs -p)" ] || docker compose stop', ...starts, wait].join('\n'));
}

function everyMemberHas(value: string): Step {
  const reads = ENDPOINTS.split(',').map((endpoint) => `keelctl --endpoints ${endpoint} get state --print-value-only`);
  return step(`echo $(${reads.join('; ')})`, `${value} ${value} ${value}`);
}

test('a cluster of Compose recovers from a lost quorum, and restores a snapshot', {
  ...needsSystem('loopback'),
  timeout: 300_000,
}, async () => {
  const section = new Section('deploy/compose.md', 'Recovering');
  const [keepSurvivor = '', placeSnapshot = ''] = section.blocks;
  const keelctl = 'keelctl --endpoints 127.0.0.1:12379';
  await run([
    step(DOCKER),
    up(),
    step(`${keelctl} put state saved && ${keelctl} snapshot save backup.db && ${keelctl} put state later`),
    step('kill -9 %2 %3; wait %2 %3 || true; rm -r keel-1/data'),
    step(keepSurvivor),
    up(section.inline('ETCD_FORCE_NEW_CLUSTER: "true"')),
    up(),
    everyMemberHas('later'),
    step(placeSnapshot),
    up(section.inline('ETCD_RESTORE_FROM: file:///var/lib/etcd/backup.db')),
    up(),
    everyMemberHas('saved'),
    step('echo old directories: $(ls -d keel-*/before-*/member | wc -l)', 'old directories: 5'),
  ]);
});
