import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { commandOf, Images, parseImages } from '../../../../src/kube/node/runtime/images.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-images-'));
const file = join(dir, 'images.yaml');
afterAll(() => rmSync(dir, { recursive: true }));

test('an image is found by its name, with its tag first', () => {
  writeFileSync(
    file,
    'shop/web: { cmd: [a] }\nshop/web:2: { cmd: [b] }\nlocalhost:5000/x: { cmd: [c] }\nnode:16: { cmd: [d] }\n',
  );
  const images = new Images(file);
  const found = (name: string) => images.find(name)?.cmd[0];
  expect(['shop/web', 'shop/web:1', 'shop/web:2', 'docker.io/shop/web:2@sha256:00'].map(found)).toEqual([
    'a',
    'a',
    'b',
    'b',
  ]);
  expect(['localhost:5000/x', 'localhost:5000/x:1', 'localhost'].map(found)).toEqual(['c', 'c', undefined]);
  expect(['node:16', 'node:20', 'docker.io/library/alpine', 'toString'].map(found)).toEqual([
    'd',
    'node',
    'sh',
    undefined,
  ]);
});

test('a value stays as typed, even if YAML would read a number', () => {
  const images = parseImages('1.10: { cmd: [1.10, 0x10], env: { VERSION: 1.10, MODE: 0644, NONE: } }', '/images.yaml');
  expect(images.get('1.10')).toMatchObject({ cmd: ['1.10', '0x10'], env: { VERSION: '1.10', MODE: '0644', NONE: '' } });
});

test('the file is read again after a change, and errors name the problem', () => {
  writeFileSync(file, 'x: { cmd: [a] }');
  const images = new Images(file);
  expect(images.find('x')?.cmd).toEqual(['a']);
  writeFileSync(file, 'x: { cmd: [a, b], files: ./web, workingDir: /app, env: { PORT: 80 } }');
  expect(images.find('x')).toMatchObject({ cmd: ['a', 'b'], files: join(dir, 'web'), env: { PORT: '80' } });
  writeFileSync(file, 'x: [');
  expect(() => images.find('x')).toThrow(file);
});

test.each([
  ['- x', 'must be a map from names of images'],
  ['x: 1', 'x: must be a map'],
  ['x: { comand: [a] }', 'x: unknown field "comand"; there are entrypoint, cmd, workingDir, env, files'],
  ['x: { cmd: { a: 1 } }', 'x.cmd: must be a list'],
  ['x: { cmd: [[a]] }', 'x.cmd: must be a list'],
  ['x: { workingDir: app }', 'x.workingDir: must be an absolute path'],
  ['x: { env: [a] }', 'x.env: must be a map'],
])('%s is refused', (text, message) => {
  expect(() => parseImages(text, '/images.yaml')).toThrow(`/images.yaml: ${message}`);
});

test('command and args replace entrypoint and cmd as in Kubernetes', () => {
  const image = { entrypoint: ['e'], cmd: ['c'], workingDir: '', env: {}, files: '', volumes: [] };
  expect(commandOf(image)).toEqual(['e', 'c']);
  expect(commandOf(image, [], ['a'])).toEqual(['e', 'a']);
  expect(commandOf(image, ['x'])).toEqual(['x']);
  expect(commandOf(image, ['x'], ['a'])).toEqual(['x', 'a']);
});
