/**
 * Vitest's default reporter, with three changes. Tests of another tier are left out, not called skipped. The result goes to
 * the file KEEL_TEST_SUMMARY, where a file that cannot be loaded and an error outside of any test count as failed. In a
 * pipe or a log of CI, long silences are filled with what runs. If KEEL_TEST_PASSED names a file, the passed tests are added to it.
 */
import { appendFileSync, writeFileSync } from 'node:fs';
import { DefaultReporter } from 'vitest/node';
import { isTimeout } from './timeouts.mjs';

const SILENCE_MS = 5000;
const REASON_LENGTH = 200;
const TIER = process.env.KEEL_TEST_TIER;

export default class SummaryReporter extends DefaultReporter {
  #began = Date.now();
  #files = 0;
  #ended = 0;
  #running = new Set();
  #outside = new Set();
  #timer;

  onInit(vitest) {
    super.onInit(vitest);
    if (!process.stdout.isTTY) this.#listen();
  }

  onTestRunStart(files) {
    super.onTestRunStart(files);
    this.#files = files.length;
  }

  onTestModuleStart(module) {
    this.#running.add(module.relativeModuleId);
  }

  onTestModuleEnd(module) {
    if (TIER && !keepTier(module.task) && module.state() !== 'failed') this.#outside.add(module);
    else super.onTestModuleEnd(module);
    this.#running.delete(module.relativeModuleId);
    this.#ended++;
    this.#timer?.refresh();
  }

  #listen() {
    this.#timer = setInterval(() => {
      const seconds = Math.round((Date.now() - this.#began) / 1000);
      const running = [...this.#running].join(', ') || 'loading';
      process.stderr.write(`keel: ${this.#ended} of ${this.#files} files after ${seconds} s; now: ${running}\n`);
    }, SILENCE_MS);
    this.#timer.unref();
  }

  onTestRunEnd(all, unhandledErrors, reason) {
    clearInterval(this.#timer);
    const modules = all.filter((module) => !this.#outside.has(module));
    super.onTestRunEnd(modules, unhandledErrors, reason);
    const summary = { errors: unhandledErrors.length, files: modules.map(resultOf) };
    writeFileSync(process.env.KEEL_TEST_SUMMARY, JSON.stringify(summary));
    const passed = summary.files.flatMap((file) => file.passed.map((name) => `${name}\n`));
    if (process.env.KEEL_TEST_PASSED) appendFileSync(process.env.KEEL_TEST_PASSED, passed.join(''));
  }
}

function resultOf(module) {
  const file = module.relativeModuleId;
  const result = { file, passed: [], failed: [], skipped: [] };
  const fail = (name, error, tests) => {
    const reason = String(error.message).split('\n')[0].slice(0, REASON_LENGTH);
    const needsOutsideProgram = tests.length > 0 && tests.every((test) => test.meta().needsOutsideProgram);
    result.failed.push({ line: `${name}: ${reason}`, isTimeout: isTimeout(error), needsOutsideProgram });
  };
  for (const test of module.children.allTests()) {
    if (!isInTier(test.task)) continue;
    const { state, note, errors } = test.result();
    const name = `${file} > ${test.fullName}`;
    if (state === 'passed') result.passed.push(name);
    else if (state === 'failed') fail(name, errors[0] ?? {}, [test]);
    else {
      const why = note ?? test.meta().skipReason ?? (state === 'pending' ? 'the run was cut short' : 'no reason given');
      result.skipped.push(`${name}: ${why}`);
    }
  }
  for (const suite of [module, ...module.children.allSuites()]) {
    for (const error of suite.errors()) fail(file, error, [...suite.children.allTests()]);
  }
  return result;
}

function isInTier(test) {
  return !TIER || (test.tags ?? []).includes('extended') === (TIER === 'extended');
}

/** Drops the tests of the other tier from a finished suite. @returns whether any test is left */
function keepTier(suite) {
  suite.tasks = suite.tasks.filter((task) => (task.type === 'test' ? isInTier(task) : keepTier(task)));
  return suite.tasks.length > 0;
}
