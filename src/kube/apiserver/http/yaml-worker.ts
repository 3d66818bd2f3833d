/** Thread of yaml-thread.ts, for large YAML: parsing takes 2 s per megabyte. */
import { parentPort } from 'node:worker_threads';
import { ApiError } from '../../api/api-error.js';
import { TextError } from '../../api/encoding/json-text.js';
import { jsonText, parseWhole } from '../../api/encoding/whole-json.js';
import { printYaml } from '../../api/encoding/yaml-print.js';
import { parseYamlText } from '../../api/encoding/yaml-text.js';
import type { YamlJob, YamlResult } from './yaml-thread.js';

parentPort!.on('message', ({ id, text, style }: YamlJob) => {
  parentPort!.postMessage({ id, ...done(text, style) } satisfies YamlResult);
});

function done(text: string, style: YamlJob['style']): Omit<YamlResult, 'id'> {
  if (style === 'json') return { text: `${jsonText(parseWhole(text), 2)}\n`, refusal: null };
  if (style === 'yaml') return { text: printYaml(parseWhole(text)), refusal: null };
  try {
    const { value, yamlError } = parseYamlText(text);
    return { text: jsonText(value), yamlError, refusal: null };
  } catch (err) {
    if (!(err instanceof TextError) && !(err instanceof ApiError)) throw err;
    return { text: '', refusal: { message: err.message, code: err instanceof ApiError ? err.code : undefined } };
  }
}
