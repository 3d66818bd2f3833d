/** keelctl starts from code that an earlier run has compiled, if the user has a private place for it. */
import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { cacheDirectory } from '../../src/tools/v8/cache-directory.js';
import { CACHE_FILES_MAX, CachedScript } from '../../src/tools/v8/cached-script.js';
import type { TestMember } from '../store/rpc/support/member.js';
import { startTestMember } from '../store/rpc/support/member.js';
import { keelctlProgram } from '../support/programs/ctl.js';
import { skipFor } from '../support/vitest/tiers.js';

const NOBODY = 65534;
const noCache = (process.platform === 'win32' || !CachedScript.isSupported) && 'keelctl has no cache here';

let top: string;
let home: string;

beforeAll(() => {
  top = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'keel-code-cache-')));
});
beforeEach(() => {
  home = fs.mkdtempSync(join(top, 'home-'));
});
afterAll(() => fs.rmSync(top, { recursive: true, force: true }));

function makeDirectory(path: string, mode: number): string {
  fs.mkdirSync(path, { recursive: true });
  fs.chmodSync(path, mode);
  return path;
}

describe('the cache directory', skipFor(noCache), () => {
  test('is made for this user alone, below XDG_CACHE_HOME or else the home', () => {
    const usual = join(home, '.cache/keel/code');
    expect(cacheDirectory('code', { HOME: home })).toBe(usual);
    expect(fs.statSync(usual).mode & 0o777).toBe(0o700);
    expect(cacheDirectory('code', { HOME: home, XDG_CACHE_HOME: 'relative' })).toBe(usual);
    expect(cacheDirectory('code', { XDG_CACHE_HOME: join(home, 'new') })).toBe(join(home, 'new/keel/code'));
  });

  test('is never one that another user can write or replace', () => {
    for (const step of [
      'above',
      'above/home',
      'above/home/.cache',
      'above/home/.cache/keel',
      'above/home/.cache/keel/code',
    ]) {
      const env = { HOME: makeDirectory(join(home, 'above/home'), 0o700) };
      expect(cacheDirectory('code', env)).not.toBeNull();
      const path = join(home, step);
      for (const mode of [0o770, 0o707]) {
        fs.chmodSync(path, mode);
        expect(cacheDirectory('code', env), `${step} has the mode ${mode.toString(8)}`).toBeNull();
      }
      fs.chmodSync(path, 0o700);
      // Only root can give a directory away.
      if (process.geteuid!() !== 0) continue;
      fs.chownSync(path, NOBODY, NOBODY);
      expect(cacheDirectory('code', env), `${step} belongs to another user`).toBeNull();
      fs.chownSync(path, 0, 0);
    }
  });

  test('is not made in a shared temporary directory, also if a link leads there', () => {
    const shared = makeDirectory(join(home, 'tmp'), 0o1777);
    fs.symlinkSync(shared, join(home, '.cache'));
    for (const env of [
      { HOME: shared },
      { XDG_CACHE_HOME: shared },
      { XDG_CACHE_HOME: join(shared, 'new') },
      { HOME: home },
    ])
      expect(cacheDirectory('code', env)).toBeNull();
    expect(fs.readdirSync(shared)).toEqual([]);
  });

  test('is missing without a home, which is not made', () => {
    for (const env of [{}, { HOME: '.' }, { HOME: join(home, 'gone') }]) expect(cacheDirectory('code', env)).toBeNull();
    expect(fs.readdirSync(home)).toEqual([]);
  });
});

describe('a cached script', skipFor(noCache), () => {
  const cache = (): string => makeDirectory(join(home, 'cache'), 0o700);
  const cacheFile = (): string => join(cache(), fs.readdirSync(cache())[0]!);

  function write(name: string, value: string): string {
    fs.writeFileSync(join(home, name), `exports.value = () => '${value}'; // The file ends in a comment.`);
    return join(home, name);
  }

  /** Runs a file, and saves the cache. */
  function run(file: string): string {
    const script = new CachedScript(cache(), [file]);
    const exports = { value: () => '' };
    script.modules.get(file)!(exports, null, null, file, home);
    const value = exports.value();
    script.save();
    return value;
  }

  test('follows its file, also if that keeps its length and its time of modification', () => {
    for (const value of ['one ü 😀', 'two ü 😀']) {
      const file = write('a.js', value);
      fs.utimesSync(file, 1000, 1000);
      expect([run(file), run(file)]).toEqual([value, value]);
      // File times advance with the kernel's ticks.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    }
    expect(fs.readdirSync(cache())).toHaveLength(1);
  });

  test('gives the same result whatever has damaged the cache, and writes it anew', () => {
    const file = write('a.js', 'sound');
    run(file);
    const sound = fs.readFileSync(cacheFile());
    fc.assert(
      fc.property(fc.nat(sound.length - 1), fc.nat(8), (at, bit) => {
        const damaged = Buffer.from(bit === 8 ? sound.subarray(0, at) : sound);
        if (bit < 8) damaged[at]! ^= 1 << bit;
        fs.writeFileSync(cacheFile(), damaged);
        expect(run(file)).toBe('sound');
        expect(fs.readFileSync(cacheFile()).equals(damaged)).toBe(false);
      }),
    );
  });

  test('does not use a cache file that others could have written', () => {
    const file = write('a.js', 'own');
    run(file);
    fs.chmodSync(cacheFile(), 0o666);
    run(file);
    expect(fs.statSync(cacheFile()).mode & 0o777).toBe(0o600);
  });

  test('leaves a bounded number of files, however many installations there have been', () => {
    for (let i = 0; i < 3 * CACHE_FILES_MAX; i++) run(write(`${i}.js`, 'any'));
    expect(fs.readdirSync(cache())).toHaveLength(CACHE_FILES_MAX);
  });
});

describe('the program keelctl', skipFor(noCache), () => {
  let member: TestMember;

  beforeAll(async () => {
    member = await startTestMember();
  });
  afterAll(() => member.stop());

  /** @returns what it has printed, and the number of files of grpc-js that Node has loaded for it */
  async function keelctl(args: string[], env: NodeJS.ProcessEnv = { HOME: home }) {
    const counter = join(top, 'count.cjs');
    fs.writeFileSync(
      counter,
      `const Module = require('node:module'), { load } = Module.prototype;
       Module.prototype.load = function (file) {
         if (/grpc-js.build/.test(file)) require('node:fs').writeSync(1, '#');
         return load.call(this, file);
       };`,
    );
    const line = ['--require', counter, keelctlProgram, `--endpoints=${member.endpoint}`, ...args];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, line, { env });
    return { printed: stdout.replaceAll('#', '') + stderr, loaded: stdout.split('#').length - 1 };
  }

  const cacheFiles = (): string[] => {
    const directory = join(home, '.cache/keel/code');
    return fs.readdirSync(directory).map((name) => join(directory, name));
  };

  test('saves its code after the first command that has reached a member, and then starts from it', async () => {
    await keelctl(['version']);
    await expect(keelctl(['lease', 'revoke', '1'])).rejects.toThrow('lease not found');
    expect(cacheFiles()).toEqual([]);
    expect(await keelctl(['put', 'key', 'secret value'])).toEqual({ printed: 'OK\n', loaded: 0 });
    const [file] = cacheFiles() as [string];
    const { ino } = fs.statSync(file);
    expect(fs.readFileSync(file).includes('secret value')).toBe(false);
    expect(await keelctl(['get', 'key'])).toEqual({ printed: 'key\nsecret value\n', loaded: 0 });
    // This command's code is in a file of its own, which shares the modules of the cached one.
    expect(await keelctl(['ls'])).toMatchObject({ printed: expect.stringContaining('key'), loaded: 0 });
    expect(cacheFiles().map((path) => fs.statSync(path).ino)).toEqual([ino]);
  });

  test('runs silently without a cache', async () => {
    const shared = makeDirectory(join(home, 'tmp'), 0o1777);
    for (const env of [{ TMPDIR: shared }, { HOME: shared }, { HOME: home, NODE_DISABLE_COMPILE_CACHE: '1' }]) {
      const { printed, loaded } = await keelctl(['put', 'key', 'value'], env);
      expect(printed).toBe('OK\n');
      expect(loaded).toBeGreaterThan(0);
    }
    expect(fs.readdirSync(home, { recursive: true })).toEqual(['tmp']);
  });

  test('has no import() in its cached file, and can require each of its other files', async () => {
    const packed = join(dirname(keelctlProgram), 'packed');
    expect(fs.readFileSync(join(packed, 'keelctl-start.cjs'), 'utf8').match(/\bimport\(['"`].{20}/)).toBeNull();
    const files = fs.readdirSync(packed).filter((name) => /^keelctl-.*\.cjs$/.test(name));
    // Node 20.0 cannot require an ES module.
    const flags = process.features.require_module ? ['--no-experimental-require-module'] : [];
    const program = files.map((name) => `require('./${name}');`).join('');
    await promisify(execFile)(process.execPath, [...flags, '-e', program], { cwd: packed });
  });
});
