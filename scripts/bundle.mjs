/**
 * `node scripts/bundle.mjs DIST`: packs the programs into few files in place of the many that the compiler made of them:
 * reading and linking those takes longer than a command of keelctl itself, and half of a member's start. What a command
 * alone needs stays in a file of its own. Dependencies are not packed, so that a user can update them.
 */
import { copyFileSync, rmSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { rolldown } from 'rolldown';
import { bundlePage } from './bundle-page.mjs';
import { finishDeclarations } from './declarations.mjs';

const dist = process.argv[2];
const cli = join(dist, 'cli');
/** Small modules that commands share in many combinations. Each combination would be a file to load. */
const HELPERS =
  /[\\/](go[\\/][\w-]+|own|did-you-mean|page-file|start-options|stop-signals|addresses|failpoints|assert|versions|node-request|node-version|system-error|thread-options|thread-program)\.js$/;
const small = { minify: { mangle: false, compress: false, codegen: { removeWhitespace: true } } };

/** Loads `node:http` with `require`. An `import` reads all its getters, and one of them loads Node's whole client for fetch. */
const requiredHttp = {
  name: 'required-http',
  resolveId: (id) => (id === 'node:http' ? '\0http' : null),
  load: (id) =>
    id === '\0http'
      ? `import { createRequire } from 'node:module';
         export const { Agent, IncomingMessage, ServerResponse, STATUS_CODES, createServer, get, request } =
           createRequire(import.meta.url)('node:http');`
      : null,
};

/** Does the same for all of Node's modules, in a few files that import only names. The getters of `node:fs` alone take 2 ms. */
const requiredImports = {
  name: 'required-imports',
  transform: (code) =>
    code.replace(/^import (\{[^}]+\}|\w+) from ('node:(?!module')\w+');/gm, 'const $1 = require($2);'),
};

/** Requires the modules of Node that the code imports late. A script with cached code cannot call `import()`. */
const requiredBuiltins = {
  name: 'required-builtins',
  transform: (code) => code.replace(/\bimport\(('node:\w+')\)/g, 'Promise.resolve().then(() => require($1))'),
};

// keelctl is CommonJS, because only a script can start from the code that an earlier run has compiled (src/tools/v8/cached-script.ts).
await pack(
  {
    input: { start: join(cli, 'keelctl', 'program.js') },
    external: isPackage,
    plugins: [requiredBuiltins],
    preserveEntrySignatures: 'allow-extension',
  },
  {
    ...small,
    dir: cli,
    format: 'cjs',
    strict: true,
    // Not `inject`, which would rename Buffer in the functions whose text becomes the program of a thread.
    intro: "const { Buffer } = require('node:buffer');",
    entryFileNames: named('keelctl-', 'cjs'),
    chunkFileNames: named('keelctl-', 'cjs'),
    codeSplitting: { groups: [{ name: 'start', tags: ['$initial'] }] },
  },
);
await pack(
  { input: join(cli, 'keelctl.js'), external: isPackage, plugins: [requiredImports] },
  { ...small, file: join(cli, 'keelctl-main.js'), format: 'esm' },
);
rmSync(join(cli, 'keelctl.js.map'), { force: true });
// All that keelutl needs at its start is one file. The entry stays outside that file: it awaits the command, whose code could not
// import from it meanwhile.
await packPrograms(['keelutl'], {
  ...small,
  chunkFileNames: named('keelutl-'),
  codeSplitting: { groups: [{ name: 'start', tags: ['$initial'], test: (id) => !id.endsWith('keelutl.js') }] },
});
// The output keeps its line breaks, for readable stack traces and profiles.
// The program of a thread lies beside the code that names it.
await packPrograms(['keel', 'keel/kube-controllers'], {
  chunkFileNames: named('keel-'),
  comments: false,
  codeSplitting: { groups: [{ name: 'helpers', test: HELPERS }] },
});
await packLaunchers(['keel', 'keelctl', 'keelutl']);
// Found beside the code that names it, and loaded by pods.
copyFileSync(join(dist, 'kube', 'node', 'process', 'network', 'pod-net.cjs'), join(cli, 'packed', 'pod-net.cjs'));
// Likewise; they are the programs of a thread and of a process.
for (const program of ['kube/apiserver/http/yaml-worker.js', 'cli/keelctl/child/watchdog.js']) {
  await pack(
    { input: join(dist, program), external: isPackage },
    { ...small, dir: join(cli, 'packed'), format: 'esm', entryFileNames: '[name].js' },
  );
}

await bundlePage(dist);
finishDeclarations(dist, ['.', 'client', 'kube/kit', 'sim', 'testing']);

async function packPrograms(names, to) {
  await pack(
    {
      input: Object.fromEntries(names.map((name) => [packedName(name), join(cli, `${name}.js`)])),
      external: (id) => id !== 'node:http' && id !== '\0http' && isPackage(id),
      plugins: [requiredHttp],
      makeAbsoluteExternalsRelative: false,
      // The global one is a getter, which optimized code asks each time: 12 ns.
      transform: { inject: { Buffer: ['node:buffer', 'Buffer'] } },
    },
    { dir: cli, format: 'esm', entryFileNames: '[name].js', ...to },
  );
  // These files belonged to the compiler's unbundled output.
  for (const name of names) rmSync(join(cli, `${name}.js.map`), { force: true });
}

function packedName(name) {
  return name.includes('/') ? name.replace(/^.+\//, 'packed/') : `${name}-main`;
}

/** The launcher takes the name of each program, because a very old Node can still parse it. */
async function packLaunchers(names) {
  for (const name of names) {
    await pack(
      { input: join(cli, 'launcher.js') },
      { ...small, file: join(cli, `${name}.js`), format: 'esm', banner: '#!/usr/bin/env node' },
    );
  }
}

/** Shared chunks would be named after DIST, which may be a temporary folder of the build. */
function named(prefix, extension = 'js') {
  return ({ name }) => `packed/${prefix}${name.startsWith('dist') ? 'common' : name}.${extension}`;
}

function isPackage(id) {
  return !id.startsWith('.') && !isAbsolute(id);
}

async function pack(options, to) {
  const bundle = await rolldown({ platform: 'node', logLevel: 'warn', ...options });
  // A single character above Latin-1 makes V8 keep a whole file at two bytes each, for as long as the program runs.
  await bundle.write({ charset: 'ascii', ...to });
  await bundle.close();
}
