import { RawClient } from '../../../support/clients/raw-client.js';

const OPS = 100;

/** Puts keys k000000 to k<count - 1>, in transactions. */
export async function fill(endpoint: string, count: number, valueBytes: number): Promise<void> {
  const client = new RawClient(endpoint);
  const put = async (from: number): Promise<void> => {
    const success = Array.from({ length: Math.min(OPS, count - from) }, (_, i) => ({
      request_put: {
        key: Buffer.from(`k${String(from + i).padStart(7, '0')}`),
        value: Buffer.alloc(valueBytes, 97 + ((from + i) % 26)),
      },
    }));
    const result = await client.call('KV/Txn', 'TxnRequest', 'TxnResponse', { success }, 30_000);
    if (!result.ok) throw new Error(`KV/Txn: ${result.error.message}`);
  };
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) {
      const from = next;
      next += OPS;
      await put(from);
    }
  };
  await Promise.all(Array.from({ length: 8 }, worker));
  client.close();
}
