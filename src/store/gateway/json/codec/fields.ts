import type { AnyCodec, NamedField } from '../../../../base/wire/index.js';

/** Field with its JSON properties. */
export interface JsonField extends NamedField {
  /** JSON name, which protobuf derives from the name in the .proto file: `rangeEnd` from `range_end`, `peerURLs` unchanged. */
  readonly json: string;
  /** Type as Go's protobuf prints it. */
  readonly type: string;
  /** The names of an enum's values by their numbers, or null if the field is not an enum. */
  readonly names: ReadonlyMap<number, string> | null;
  /** The numbers of an enum's values by their names. */
  readonly numbers: ReadonlyMap<string, number> | null;
}

const TYPES: Readonly<Record<NamedField['kind'], string>> = {
  key: 'bytes',
  text: 'bytes',
  bytes: 'bytes',
  string: 'string',
  int: 'int64',
  uint: 'uint64',
  wide: 'int64',
  id: 'int64',
  uid: 'uint64',
  bool: 'bool',
  enum: 'enum',
  uint32: 'uint32',
  message: 'message',
};

interface Table {
  readonly fields: readonly JsonField[];
  /** Fields by their .proto name and by their JSON name. */
  readonly byName: ReadonlyMap<string, JsonField>;
}

const tables = new Map<AnyCodec, Table>();

/** Fields of a message for JSON, derived from the table of its codec. */
export function tableOf(codec: AnyCodec): Table {
  let table = tables.get(codec);
  if (table === undefined) tables.set(codec, (table = makeTable(codec)));
  return table;
}

function makeTable(codec: AnyCodec): Table {
  const fields = codec.fields.map((f) => ({
    ...f,
    json: f.proto.replace(/_+(.?)/g, (_, c: string) => c.toUpperCase()),
    type: TYPES[f.kind],
    names: f.enums === null ? null : new Map(Object.entries(f.enums).map(([name, number]) => [number, name])),
    numbers: f.enums === null ? null : new Map(Object.entries(f.enums)),
  }));
  return { fields, byName: new Map(fields.flatMap((f) => [[f.proto, f] as const, [f.json, f] as const])) };
}
