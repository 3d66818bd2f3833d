import { expect, onTestFinished, test } from 'vitest';
import { OpKind, TxnRequest } from '../../../src/base/wire/index.js';
import { compare, opDel, opPut, opRange, opTxn, txn } from '../../store/mvcc/support/requests.js';
import { methodOf } from '../../support/clients/etcd-proto.js';
import { answerOf } from '../../support/differential/answers.js';
import { masked } from '../../support/differential/masks.js';
import { Pair } from '../../support/differential/pair.js';
import { needs } from '../../support/vitest/tiers.js';

/**
 * etcd accepts some transactions that change a key twice, and crashes when it compacts what they leave behind. The
 * random histories of differential.test.ts compact, so they leave these transactions out.
 */
const TRANSACTIONS: TxnRequest[] = [
  txn({ success: [opDel('a', '\0'), opPut('b', '1', { prevKv: true })] }),
  txn({ success: [opPut('b', '2'), opDel('a', '\0', true)] }),
  txn({ success: [opDel('b', '\0'), opPut('b', '3')] }),
  txn({ success: [opDel('c', 'a'), opPut('c', '4'), opPut('b', '4')] }),
  txn({ success: [opDel('c', 'c'), opPut('c', '5')] }),
  txn({ success: [opPut('c', '6'), opDel('c')] }),
  txn({ success: [opPut('c', '7'), opDel('b', 'c\0')] }),
  txn({ success: [opPut('c', '8'), opDel('b', 'c')] }),
  txn({ success: [opTxn({ success: [opPut('c', '9')] }), opTxn({ success: [opDel('c')] })] }),
  txn({ success: [opTxn({ success: [opDel('c')] }), opTxn({ success: [opPut('c', '10')] })] }),
  txn({ success: [opTxn({ success: [opPut('c', '11')], failure: [opPut('c', '11')] })] }),
  txn({ success: [opTxn({ success: [opPut('c', '12')] }), opTxn({ failure: [opPut('c', '12')] })] }),
  txn({ success: [opTxn({ success: [opPut('c', '13')] }), opPut('c', '13')] }),
  txn({ success: [opTxn({ failure: [opDel('c')] }), opPut('c', '14')] }),
  txn({ success: [opDel('c'), opDel('c', '', true), opRange({ key: 'c' })] }),
  txn({ success: [opRange({ key: 'a' }), opPut('a', '15'), opRange({ key: 'a' })] }),
  txn({ success: [{ kind: OpKind.NONE, request: null }] }),
  txn({ success: [opPut('', 'x')] }),
  txn({ compare: [compare({ key: '' })] }),
  txn({ failure: [opPut('z', 'x', { ignoreValue: true })] }),
  txn({ success: Array.from({ length: 129 }, () => opRange({ key: 'a' })) }),
  txn({
    success: [...Array.from({ length: 127 }, () => opRange({ key: 'a' })), opTxn({ success: [opRange({ key: 'a' })] })],
  }),
];

const WRITE_KEYS = txn({ success: ['a', 'b', 'c', 'd'].map((key) => opPut(key, '0')) });
const READ_KEYS = txn({ success: [opRange({ key: '\0', rangeEnd: '\0' })] });

test(
  'transactions that change a key twice or are invalid have the same result as on etcd',
  needs('etcd-3.7'),
  async () => {
    const pair = await Pair.start();
    onTestFinished(() => pair.stop());
    for (const req of [WRITE_KEYS, ...TRANSACTIONS].flatMap((each) => [each, READ_KEYS])) {
      const [keel, etcd] = await Promise.all(
        [pair.keel, pair.etcd].map(async (client) =>
          masked('KV/Txn', await answerOf(client, methodOf('KV/Txn'), TxnRequest.encode(req))),
        ),
      );
      expect({ req, answer: keel }).toEqual({ req, answer: etcd });
    }
  },
);
