import { isUtf8 } from 'node:buffer';
import { indentJson } from '../../../base/util/text/indent-json.js';
import { jsonText } from '../../../kube/api/encoding/whole-json.js';

/** Returns a value in the form in which its lines are compared, or null if it is binary. */
export async function valueText(value: Buffer): Promise<string | null> {
  if (value.toString('latin1', 0, 4) === 'k8s\0') return kubernetesText(value);
  if (!isUtf8(value) || value.includes(0)) return null;
  const text = value.toString();
  return isJsonContainer(text) ? indentJson(text) : text;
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
