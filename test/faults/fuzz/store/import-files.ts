import { InputError } from '../../../../src/tools/transfer/formats/entry.js';
import { FileReader } from '../../../../src/tools/transfer/formats/file-reader.js';
import type { FuzzTarget } from '../target.js';
import { PROTOTYPE_NAMES } from './messages.js';
import { anyOf } from './parts.js';

const EXAMPLES = [
  '{"key":"a","value":"b"}\n{"key_base64":"/w==","value_base64":"/w==","lease":"1f"}\n',
  '{"header":{"revision":2},"kvs":[{"key":"YQ==","value":"Yg=="}],"count":1}',
  '[{"key":"a","flags":1,"value":"Yg=="}]',
  '{\r\n"a": 1.10, "b": null}',
  '---\na: &x 010\nb: *x\n"c": !!binary aGk=\nd: |\n  text\n',
];

/** The files of `keelctl import`. */
export const importFiles: FuzzTarget = {
  name: 'import-files',
  inputs: anyOf(EXAMPLES.flatMap((text) => [Buffer.from(text), Buffer.from(`\ufeff${text}`, 'utf16le')])),
  words: [...'{ } [ ] " \\u , : ? - & * ! !!set !!omap # // --- \r \n \ufeff'.split(' '), ' ', ...PROTOTYPE_NAMES],
  // The reader loads the YAML parser on demand, which must not count as the cost of an input.
  open: async () => void (await import('../../../../src/tools/transfer/formats/yaml.js')),
  async run(input) {
    try {
      await new FileReader({ name: 'keys', format: null, onEntry() {}, onWarning() {} }).read([input]);
      return true;
    } catch (err) {
      if (err instanceof InputError) return false;
      throw err;
    }
  },
};
