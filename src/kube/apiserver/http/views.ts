/** Converts objects to the requested view: whole, as rows of a Table, or metadata only. */

import type { KubeObject } from '../../api/object.js';
import { apiVersionOf } from '../../api/object.js';
import type { IncludeObject } from '../../api/table.js';
import { makeTable, metadataOnly } from '../../api/table.js';
import type { Kind } from '../kinds/kind.js';
import type { EncodedObject, ListPosition } from '../registry/index.js';
import type { JsonBuffer } from './json-buffer.js';
import type { Negotiated } from './negotiation.js';
import { rowStart } from './table-rows.js';

export const META_VERSION = 'meta.k8s.io/v1';

export interface ViewOptions {
  readonly form: Negotiated;
  /** Part of the object that each row of a Table includes. */
  readonly includeObject: IncludeObject;
  /** ms since the epoch, for ages in cells. */
  readonly now: number;
}

/** @param headings false for the later events of a watch: only the first Table has the columns */
export function objectView(kind: Kind, object: KubeObject, options: ViewOptions, headings = true): unknown {
  switch (options.form.view) {
    case 'object':
      return object;
    case 'metadata':
      return metadataOnly(object);
    case 'table': {
      const { resourceVersion = '' } = object.metadata;
      const table = makeTable(kind, [object], { resourceVersion }, options.includeObject, options.now, headings);
      return { ...table, apiVersion: options.form.tableVersion ?? META_VERSION };
    }
  }
}

/** JSON before and after the items of a list, so that it can be sent in pieces. */
export interface ListView {
  /** Up to and including the opening bracket of the items. */
  readonly head: string;
  readonly tail: string;
  add(object: EncodedObject, to: JsonBuffer): void;
}

export function listView(kind: Kind, metadata: ListPosition, { form, includeObject, now }: ViewOptions): ListView {
  switch (form.view) {
    case 'object': {
      const head = { kind: kind.listKind ?? `${kind.kind}List`, apiVersion: apiVersionOf(kind), metadata };
      // Items of built-in lists have no apiVersion and kind of their own; those of custom resources do.
      const form = kind.noStrategicPatch === true ? 'whole' : 'untyped';
      return { head: opened(head, 'items'), tail: ']}', add: (object, to) => to.object(object, form) };
    }
    case 'metadata': {
      const head = { kind: 'PartialObjectMetadataList', apiVersion: META_VERSION, metadata };
      return { head: opened(head, 'items'), tail: ']}', add: (object, to) => to.object(object, 'metadata') };
    }
    case 'table': {
      const { rows: _, ...head } = makeTable(kind, [], metadata, includeObject, now);
      const add: ListView['add'] = (object, to) => {
        to.text(rowStart(kind, object, now));
        if (includeObject !== 'None') {
          to.text(',"object":');
          to.object(object, includeObject === 'Metadata' ? 'metadata' : 'whole');
        }
        to.text('}');
      };
      return { head: opened({ ...head, apiVersion: form.tableVersion ?? META_VERSION }, 'rows'), tail: ']}', add };
    }
  }
}

function opened(head: object, field: string): string {
  return `${JSON.stringify(head).slice(0, -1)},"${field}":[`;
}
