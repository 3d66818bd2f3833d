// @module-tag extended
/**
 * Runs the pages that a newcomer pastes into a clone. Each line runs as the page has it, unless a table below adapts it to
 * free ports, to a short duration, or to a shell in which nobody presses Ctrl-C.
 */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import type { PASTED_PAGES, Step } from '../support/docs/docs.js';
import { stepsOf, TUTORIAL } from '../support/docs/docs.js';
import { run } from '../support/docs/docs-shell.js';
import { onPath, REPO_ROOT } from '../support/programs/binaries.js';
import { needs, skipFor } from '../support/vitest/tiers.js';

const TIMEOUT = { timeout: 600_000 };

/** What runs in place of a line of a page, and what its block must print besides the output that the page shows. */
interface Adaptation {
  readonly runs?: (line: string) => string;
  readonly prints?: readonly string[];
}

/** Returns the steps of a page with its lines adapted. The page must have each line that is named. */
function adaptedSteps(page: (typeof PASTED_PAGES)[number], adaptations: Record<string, Adaptation>): Step[] {
  const steps = stepsOf(page);
  const allLines = steps.flatMap(({ block }) => block.text.split('\n'));
  expect(allLines).toEqual(expect.arrayContaining(Object.keys(adaptations)));
  return steps.map(({ block, prints }) => {
    const lines = block.text.split('\n');
    const text = lines.map((line) => adaptations[line]?.runs?.(line) ?? line).join('\n');
    return {
      block: { ...block, text },
      prints: [...prints, ...lines.flatMap((line) => adaptations[line]?.prints ?? [])],
    };
  });
}

function setupStep(text: string): Step {
  return { block: { page: 'the setup', line: 1, language: 'sh', text, notRun: undefined }, prints: [] };
}

/** Makes the test's directory stand for a clone. Its cluster has free ports, and npm runs the scripts of the repository. */
const CLONE = [
  ...stepsOf('test/docs/steps/tutorial-setup.md'),
  setupStep(`ln -s '${REPO_ROOT}/dist' dist`),
  setupStep(`npm() { command npm --no-update-notifier --prefix '${REPO_ROOT}' "$@"; }`),
];

const OWN_CLUSTER = '--config "$PWD/cluster.config.json"';
const PLANT = 'npm run suite -- planted --only live-watch-includes-end --explain';
/** With two threads, either may be the first to find the bug. */
const onOneCore = (line: string): string => `${line} --cores 1`;

// The first run of a suite compiles the suites, which can take longer than a step may.
beforeAll(async () => {
  await promisify(execFile)(process.execPath, [join(REPO_ROOT, 'scripts', 'suite.mjs'), 'faults', '--help']);
}, TIMEOUT.timeout);

test('the README has at most 800 words', () => {
  expect(readFileSync(join(REPO_ROOT, 'README.md'), 'utf8').match(/\S+/g)!.length).toBeLessThanOrEqual(800);
});

const [COLUMNS, ROWS] = [80, 24];
const IN_TERMINAL = skipFor(!(process.platform === 'linux' && onPath('script')) && 'needs script of util-linux');
/** Long lines that are not Keel's to break: npm's echo of a script, kubectl's progress, and commands that must stay whole to be pasted. */
const MAY_WRAP = /^> |^Waiting for deployment |^ +npm run test:faults -- |^keel: export KUBECONFIG=\S+$/;

test('the README and then the tutorial do what they say, and no routine line wraps at 80 by 24', {
  ...needs('kubectl'),
  ...IN_TERMINAL,
  ...TIMEOUT,
}, async () => {
  const steps = adaptedSteps('README.md', {
    'npm start': {
      runs: (line) =>
        `${line} -- ${OWN_CLUSTER} &\nuntil grep -qs 'keel: leader' data/cluster.run.log; do sleep 0.2; done`,
      prints: ['... open http://127.0.0.1:2379/ui/'],
    },
    'node dist/cli/keel.js cluster cut leader': { prints: ['... "node dist/cli/keel.js cluster heal" ends that'] },
    'sleep 5': { runs: () => "until keel cluster status | grep -q '^leader'; do sleep 0.2; done" },
    'node dist/cli/keel.js cluster status': {
      prints: ['leader infra...', '...faults: infra... is cut from the others'],
    },
    'node dist/cli/keel.js cluster heal': { prints: ['all faults have ended'] },
    'node dist/cli/keelctl.js put /app/greeting hello': {
      runs: (line) => `export ETCDCTL_ENDPOINTS=127.0.0.1:2379\n${line}`,
    },
    'node dist/cli/keelctl.js get /app/greeting': { prints: ['hello'] },
    'node dist/cli/keelctl.js history /app/greeting': { prints: ['revision ... created /app/greeting'] },
    'node dist/cli/keelctl.js ls /app/': { prints: ['/app/greeting'] },
    'npm run test:faults': {
      runs: (line) => `${line} -- --seed 1 --runs 1`,
      prints: ['PASSED: 1 runs of whole clusters ...', '... simulated time ...', '... Nor did 9 runs ...'],
    },
    [PLANT]: { runs: onOneCore, prints: ['the watch of ... gets a wrong response'] },
    'node dist/cli/keel.js bench': {
      runs: (line) => `${line} --duration 300ms --clients 4`,
      prints: ['puts/s ...', '99 %, ms ...'],
    },
    'npm start -- --detach --kube': { runs: (line) => `${line} ${OWN_CLUSTER} --kube-secure-port=0` },
    'kubectl rollout status deployment/web': { prints: ['deployment "web" successfully rolled out'] },
  });
  const help = setupStep('keel --help; keel cluster --help');
  const tutorial = [setupStep('unset ETCDCTL_ENDPOINTS'), ...stepsOf(TUTORIAL)];
  // The reader of the README has no keel on the PATH, and the tutorial makes it a function.
  const noKeel = setupStep('rm .bin/keel; keel() { node dist/cli/keel.js "$@"; }');
  await run([...CLONE, noKeel, ...steps, help, ...tutorial], {
    columns: COLUMNS,
    rows: ROWS,
    read({ block }, lines) {
      if (block.page === TUTORIAL) return;
      expect.soft(lines.filter((line) => line.length > COLUMNS && !MAY_WRAP.test(line))).toEqual([]);
      if (block.text.startsWith('npm start')) expect.soft(lines.length, lines.join('\n')).toBeLessThanOrEqual(ROWS);
    },
  });
});

test('the commands of docs/store/keelctl.md print what it shows', TIMEOUT, async () => {
  const steps = adaptedSteps('docs/store/keelctl.md', {
    'keelctl watch /app/db/ --prefix --rev 1': {
      runs: (line) =>
        `${line} >watch.log &\nuntil grep -qs DELETE watch.log; do sleep 0.2; done; kill $!; cat watch.log`,
    },
  });
  await run([...CLONE, setupStep('keel cluster up --detach'), ...steps]);
});

test('the commands of docs/store/fault-tests.md print what it shows', TIMEOUT, async () => {
  const steps = adaptedSteps('docs/store/fault-tests.md', {
    // The README's test runs all layers. This is the run of the page's replay command, which passes without the planted bug.
    'npm run test:faults': {
      runs: (line) => `${line} -- --only state --seed 535203587 --runs 1`,
      prints: ['PASSED: ...'],
    },
    [PLANT]: { runs: onOneCore },
  });
  await run([...CLONE, ...steps]);
});
