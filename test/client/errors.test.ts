import { describe, expect, it } from 'vitest';
import { GrpcCode, makeStatus } from '../../src/client/core/status.js';
import { KeelError } from '../../src/client/errors.js';

describe('a failed write tells whether it may have been applied', () => {
  it.each([
    // etcd applies the write that fills the database, and responds with this.
    [GrpcCode.RESOURCE_EXHAUSTED, 'etcdserver: mvcc: database space exceeded', true],
    [GrpcCode.RESOURCE_EXHAUSTED, 'etcdserver: too many requests', false],
    [GrpcCode.UNAVAILABLE, 'etcdserver: request timed out', true],
    [GrpcCode.INVALID_ARGUMENT, 'etcdserver: key is not provided', false],
  ])('gRPC code %i with "%s": %s', (code, message, may) => {
    expect(KeelError.fromStatus(makeStatus(code, message)).mayHaveHappened).toBe(may);
    expect(KeelError.fromStatus(makeStatus(code, message, { sent: false })).mayHaveHappened).toBe(false);
  });
});
