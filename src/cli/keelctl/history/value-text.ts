import { isUtf8 } from 'node:buffer';
import { closingQuote, jsonText } from '../../../kube/api/encoding/whole-json.js';

/** Deeper JSON is compared as it is, since its indentation would grow with the square of its size. */
const DEPTH_MAX = 64;

/** Returns a value in the form in which its lines are compared, or null if it is binary. */
export async function valueText(value: Buffer): Promise<string | null> {
  if (value.toString('latin1', 0, 4) === 'k8s\0') return kubernetesText(value);
  if (!isUtf8(value) || value.includes(0)) return null;
  const text = value.toString();
  return isJsonContainer(text) ? indented(text) : text;
}

async function kubernetesText(value: Buffer): Promise<string | null> {
  const { fromProtobuf } = await import('../../../kube/apiserver/registry/codec.js');
  try {
    return jsonText(fromProtobuf(value), 2);
  } catch {
    // The kind is unknown, or the value only begins like an object of Kubernetes.
    return null;
  }
}

function isJsonContainer(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Changes only white space. Parsing and printing would round numbers and drop repeated names, and so hide differences. */
function indented(json: string): string {
  let text = '';
  let depth = 0;
  let previous = '';
  for (let i = 0; i < json.length; i++) {
    const char = json[i] as string;
    if (char <= ' ') continue;
    const followsOpening = previous === '{' || previous === '[';
    const isClosing = char === '}' || char === ']';
    depth += Number(followsOpening) - Number(isClosing);
    if (depth > DEPTH_MAX) return json;
    if (followsOpening !== isClosing || previous === ',') text += `\n${'  '.repeat(depth)}`;
    if (previous === ':') text += ' ';
    const last = char === '"' ? closingQuote(json, i) : i;
    text += json.slice(i, last + 1);
    previous = char;
    i = last;
  }
  return text;
}
