/**
 * The inner loop of crc32c.ts as a WebAssembly module, assembled here byte by byte. It loads sixteen bytes with two loads,
 * where JavaScript needs sixteen with bounds checks. Encoding: WebAssembly core specification, section 5.
 */
export const BLOCK_BYTES = 16;
/** Size of the tables at the start of the module's memory (64 KiB). The input follows them. */
const TABLE_BYTES = BLOCK_BYTES * 1024;

const I32 = 0x7f;
const I64 = 0x7e;
const VOID = 0x40;
const Op = {
  block: 0x02,
  loop: 0x03,
  end: 0x0b,
  br: 0x0c,
  brIf: 0x0d,
  get: 0x20,
  set: 0x21,
  i32Load: 0x28,
  i64Load: 0x29,
  i32Const: 0x41,
  i64Const: 0x42,
  i32GeU: 0x4f,
  i32Add: 0x6a,
  i32And: 0x71,
  i32Xor: 0x73,
  i32Shl: 0x74,
  i64Xor: 0x85,
  i64ShrU: 0x88,
  i32WrapI64: 0xa7,
  i64ExtendI32U: 0xad,
} as const;

/** Names of the module's exports. */
const MEMORY = 0x6d;
const BLOCKS = 0x62;

/** Signed LEB128, also used for the module's unsigned numbers, as none is negative. */
function leb(value: number): number[] {
  const out: number[] = [];
  for (let rest = value; ; ) {
    const low = rest & 0x7f;
    rest >>= 7;
    const isLast = rest === 0 && (low & 0x40) === 0;
    out.push(isLast ? low : low | 0x80);
    if (isLast) return out;
  }
}

function section(id: number, ...content: number[]): number[] {
  return [id, ...leb(content.length), ...content];
}

/** Locals of `blocks(crc, at, end)`. */
const CRC = 0;
const AT = 1;
const END = 2;
const FIRST = 3;
const SECOND = 4;

/** Code that looks up the contribution of byte `n`, in the table for its distance to the block's end. */
function contribution(n: number): number[] {
  const half = n < 8 ? FIRST : SECOND;
  // Table offset: the byte's value times 4, the size of an entry.
  const bit = (n % 8) * 8 - 2;
  const shifted =
    bit < 0
      ? [Op.get, half, Op.i32WrapI64, Op.i32Const, ...leb(2), Op.i32Shl]
      : [Op.get, half, Op.i64Const, ...leb(bit), Op.i64ShrU, Op.i32WrapI64];
  const table = (BLOCK_BYTES - 1 - n) * 1024;
  return [...shifted, Op.i32Const, ...leb(0xff * 4), Op.i32And, Op.i32Load, 2, ...leb(table)];
}

function moduleBytes(): Uint8Array {
  const contributions: number[] = [];
  // Starts with the second half, which does not depend on the previous step.
  for (let i = 0; i < BLOCK_BYTES; i++) {
    contributions.push(...contribution((i + 8) % BLOCK_BYTES));
    if (i > 0) contributions.push(Op.i32Xor);
  }
  const code = [
    ...[1, 2, I64],
    ...[Op.block, VOID, Op.loop, VOID],
    ...[Op.get, AT, Op.get, END, Op.i32GeU, Op.brIf, 1],
    ...[Op.get, AT, Op.i64Load, 0, 0, Op.get, CRC, Op.i64ExtendI32U, Op.i64Xor, Op.set, FIRST],
    ...[Op.get, AT, Op.i64Load, 0, 8, Op.set, SECOND],
    ...contributions,
    ...[Op.set, CRC],
    ...[Op.get, AT, Op.i32Const, BLOCK_BYTES, Op.i32Add, Op.set, AT],
    ...[Op.br, 0, Op.end, Op.end],
    ...[Op.get, CRC, Op.end],
  ];
  return Uint8Array.from([
    ...[0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
    ...section(1, 1, 0x60, 3, I32, I32, I32, 1, I32),
    ...section(3, 1, 0),
    ...section(5, 1, 1, 1, 1),
    ...section(7, 2, 1, MEMORY, 2, 0, 1, BLOCKS, 0, 0),
    ...section(10, 1, ...leb(code.length), ...code),
  ]);
}

/** Continues an inverted checksum over buf[start, end), a multiple of BLOCK_BYTES. */
export type Blocks = (crc: number, buf: Uint8Array, start: number, end: number) => number;

/**
 * @param table that of crc32c.ts, for sixteen distances
 * @returns null if memory cannot be allocated: V8 reserves 8 GiB of address space for a module, which `ulimit -v` may refuse
 */
export function compileBlocks(table: Int32Array): Blocks | null {
  let instance: WebAssembly.Instance;
  try {
    instance = new WebAssembly.Instance(new WebAssembly.Module(moduleBytes()));
  } catch {
    return null;
  }
  const { m, b } = instance.exports as {
    m: { buffer: ArrayBuffer };
    b: (crc: number, at: number, end: number) => number;
  };
  new Int32Array(m.buffer).set(table);
  const piece = new Uint8Array(m.buffer, TABLE_BYTES);
  return (crc, buf, start, end) => {
    if (start === 0 && buf.length <= piece.length && buf.length - end < 2 * BLOCK_BYTES) {
      // Copies the whole buffer if only a partial block is left over: a subarray costs as much as the copy.
      piece.set(buf);
      return b(crc, TABLE_BYTES, TABLE_BYTES + end);
    }
    let c = crc;
    for (let at = start; at < end; at += piece.length) {
      const to = Math.min(end, at + piece.length);
      piece.set(buf.subarray(at, to));
      c = b(c, TABLE_BYTES, TABLE_BYTES + to - at);
    }
    return c;
  };
}
