/**
 * The inner loop of crc32c.ts as a WebAssembly module, assembled here byte by byte. It loads sixteen bytes with two loads,
 * where JavaScript needs sixteen with bounds checks, and first folds a long input into a short one.
 * Encoding: WebAssembly core specification, section 5.
 */
export const BLOCK_BYTES = 16;

/**
 * Distances in bytes. x^209 + x^144 + x^54 + x^39 + x^14 + 1 is a multiple of the CRC's polynomial, and so is its eighth
 * power. Hence the checksum stays the same if a byte is cleared and XORed into the bytes at these distances behind it.
 */
const DISTANCES = [144, 54, 39, 14, 0].map((power) => 209 - power);
/** Length that folding leaves. */
const REST_BYTES = BLOCK_BYTES * Math.ceil(Math.max(...DISTANCES) / BLOCK_BYTES);

/** The module's memory: | tables | REST_BYTES of zeros | input | REST_BYTES | */
const INPUT = BLOCK_BYTES * 1024 + REST_BYTES;
const INPUT_BYTES = 44 << 10;

const I32 = 0x7f;
const I64 = 0x7e;
const VOID = 0x40;
const Op = {
  block: 0x02,
  loop: 0x03,
  if: 0x04,
  end: 0x0b,
  br: 0x0c,
  brIf: 0x0d,
  get: 0x20,
  set: 0x21,
  i32Load: 0x28,
  i64Load: 0x29,
  i32Store: 0x36,
  i32Const: 0x41,
  i64Const: 0x42,
  i32LtU: 0x49,
  i32GeU: 0x4f,
  i32Add: 0x6a,
  i32Sub: 0x6b,
  i32And: 0x71,
  i32Xor: 0x73,
  i32Shl: 0x74,
  i64Xor: 0x85,
  i64ShrU: 0x88,
  i32WrapI64: 0xa7,
  i64ExtendI32U: 0xad,
} as const;
const V128 = { load: [0xfd, 0x00], store: [0xfd, 0x0b], const: [0xfd, 0x0c], xor: [0xfd, 0x51] } as const;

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

/** Code that folds a long input into the REST_BYTES behind it, and makes those the input. */
function folding(): number[] {
  // Offsets of loads and stores cannot be negative, so AT and END stand REST_BYTES before their bytes meanwhile.
  const move = (local: number, op: number, by: number) => [Op.get, local, Op.i32Const, ...leb(by), op, Op.set, local];
  const load = (back: number) => [Op.get, AT, ...V128.load, 0, ...leb(REST_BYTES - back)];
  const folded = [...load(0), ...DISTANCES.flatMap((distance) => [...load(distance), ...V128.xor])];
  const store = (ahead: number, value: number[]) => [
    Op.get,
    AT,
    ...value,
    ...V128.store,
    0,
    ...leb(REST_BYTES + ahead),
  ];
  const eachBlock = (...body: number[]) => [
    ...[Op.loop, VOID, ...body, ...move(AT, Op.i32Add, BLOCK_BYTES)],
    ...[Op.get, AT, Op.get, END, Op.i32LtU, Op.brIf, 0, Op.end],
  ];
  return [
    ...[Op.get, END, Op.get, AT, Op.i32Sub, Op.i32Const, ...leb(2 * REST_BYTES), Op.i32GeU, Op.if, VOID],
    ...[Op.get, AT, Op.get, AT, Op.i32Load, 0, 0, Op.get, CRC, Op.i32Xor, Op.i32Store, 0, 0],
    ...[Op.i32Const, 0, Op.set, CRC],
    ...[...move(AT, Op.i32Sub, REST_BYTES), ...move(END, Op.i32Sub, 2 * REST_BYTES)],
    ...eachBlock(...store(0, folded)),
    // The last blocks are not folded further: they move on, and leave zeros.
    ...move(END, Op.i32Add, REST_BYTES),
    ...eachBlock(...store(REST_BYTES, folded), ...store(0, [...V128.const, ...new Array(BLOCK_BYTES).fill(0)])),
    ...[...move(AT, Op.i32Add, REST_BYTES), ...move(END, Op.i32Add, 2 * REST_BYTES)],
    Op.end,
  ];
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
    ...folding(),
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
 * @returns null on a processor without vectors, or if memory cannot be allocated: V8 reserves 8 GiB of address space for a module, which `ulimit -v` may refuse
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
  const window = new Uint8Array(m.buffer, INPUT, INPUT_BYTES);
  return (crc, buf, start, end) => {
    if (start === 0 && buf.length <= window.length && buf.length - end < 2 * BLOCK_BYTES) {
      // Copies the whole buffer if only a partial block is left over: a subarray costs as much as the copy.
      window.set(buf);
      return b(crc, INPUT, INPUT + end);
    }
    let c = crc;
    for (let at = start; at < end; at += window.length) {
      const to = Math.min(end, at + window.length);
      window.set(buf.subarray(at, to));
      c = b(c, INPUT, INPUT + to - at);
    }
    return c;
  };
}
