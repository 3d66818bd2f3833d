import { withValidity } from '../../api/age.js';
import { jsonText } from '../../api/encoding/whole-json.js';
import { makeTable } from '../../api/table.js';
import type { Kind } from '../kinds/kind.js';
import type { EncodedObject } from '../registry/index.js';

interface Row {
  readonly kind: Kind;
  readonly text: string;
  /** Time at which an age in it changes, ms since the epoch. */
  readonly until: number;
}

const rows = new WeakMap<EncodedObject, Row>();

/** JSON of a Table's row without its object and the closing brace, made once until an age in it changes. */
export function rowStart(kind: Kind, object: EncodedObject, now: number): string {
  const known = rows.get(object);
  if (known !== undefined && known.kind === kind && now < known.until) return known.text;
  const { made, ms } = withValidity(() => makeTable(kind, [object.object], {}, 'None', now, false).rows[0]);
  const text = jsonText(made).slice(0, -1);
  rows.set(object, { kind, text, until: now + ms });
  return text;
}
