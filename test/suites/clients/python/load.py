"""A program with one grpcio channel: load.py NAME ENDPOINTS SECONDS RATE [CA-FILE], see test/suites/README.md."""
import queue
import sys
import threading
import time

import grpc
from etcdserverpb_pb2 import *
from etcdserverpb_pb2_grpc import KVStub, LeaseStub, WatchStub
from v3lockpb_pb2 import LockRequest, UnlockRequest
from v3lockpb_pb2_grpc import LockStub

TIMEOUT = 20
name, endpoints, seconds, rate = sys.argv[1], sys.argv[2], float(sys.argv[3]), float(sys.argv[4])
workers = []


def call(what, once):
    began, problem = time.time(), ''
    try:
        once()
    except grpc.RpcError as error:
        problem = f'{error.code()}: {error.details()}'.replace('\n', ' ')
    except Exception as error:
        problem = repr(error).replace('\n', ' ')
    sys.stdout.write(f'{what} {began * 1000:.0f} {(time.time() - began) * 1000:.3f} {problem}\n')


def worker(what, once):
    """Does the same again and again, without a pause or at the rate."""
    def run():
        end = time.time() + seconds
        while time.time() < end:
            following = time.time() + (1 / rate if rate else 0)
            call(what, once)
            time.sleep(max(0, following - time.time()))
    workers.append(threading.Thread(target=run))
    workers[-1].start()


def expect(ok, text):
    if not ok:
        raise ValueError(f'wrong answer: {text}')


target = f'ipv4:{endpoints}'
options = [('grpc.lb_policy_name', 'round_robin')]
if len(sys.argv) > 5:
    with open(sys.argv[5], 'rb') as file:
        credentials = grpc.ssl_channel_credentials(file.read())
    options.append(('grpc.ssl_target_name_override', 'localhost'))
    channel = grpc.secure_channel(target, credentials, options)
else:
    channel = grpc.insecure_channel(target, options)
kv, leases, watches, locks = KVStub(channel), LeaseStub(channel), WatchStub(channel), LockStub(channel)


def put(key, value, lease=0):
    return kv.Put(PutRequest(key=key.encode(), value=value, lease=lease), timeout=TIMEOUT)


def get(key):
    return kv.Range(RangeRequest(key=key.encode()), timeout=TIMEOUT)


def read(key, size):
    found = get(key).kvs
    expect(len(found) == 1 and len(found[0].value) == size, key)


def transaction():
    key = f'{name}/counter'
    found = get(key).kvs
    count, revision = (int(found[0].value), found[0].mod_revision) if found else (0, 0)
    reread = RequestOp(request_range=RangeRequest(key=key.encode()))
    write = RequestOp(request_put=PutRequest(key=key.encode(), value=b'%d' % (count + 1)))
    unchanged = Compare(key=key.encode(), target=Compare.MOD, result=Compare.EQUAL, mod_revision=revision)
    done = kv.Txn(TxnRequest(compare=[unchanged], success=[write, reread], failure=[reread]), timeout=TIMEOUT)
    expect(done.succeeded and len(done.responses) == 2, f'nobody else writes {key}')


class Stream:
    """A call with requests that are sent one by one."""
    def __init__(self, method, first):
        self.requests = queue.SimpleQueue()
        self.requests.put(first)
        self.responses = method(iter(self.requests.get, None), timeout=TIMEOUT)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.requests.put(None)
        self.responses.cancel()


def watch(key):
    value = b'%d' % time.time_ns()
    # A member may be behind: without a revision the watch could begin with the last write.
    create = WatchCreateRequest(key=key.encode(), start_revision=get(key).header.revision + 1)
    with Stream(watches.Watch, WatchRequest(create_request=create)) as stream:
        expect(next(stream.responses).created, 'no watcher')
        put(key, value)
        seen = next(stream.responses).events[0].kv.value
        expect(seen == value, f'{key} became {value}, the watch says {seen}')


def keep_alive(lease, ttl, times=1):
    request = LeaseKeepAliveRequest(ID=lease)
    with Stream(leases.LeaseKeepAlive, request) as stream:
        for i in range(times):
            left = next(stream.responses).TTL
            expect(left == ttl, f'{left} s are left')
            if i < times - 1:
                stream.requests.put(request)


def grant(ttl):
    return leases.LeaseGrant(LeaseGrantRequest(TTL=ttl), timeout=TIMEOUT).ID


def revoke(lease):
    leases.LeaseRevoke(LeaseRevokeRequest(ID=lease), timeout=TIMEOUT)


def lease():
    key, granted = f'{name}/leased', grant(30)
    put(key, b'', granted)
    keep_alive(granted, 30)
    revoke(granted)
    expect(len(get(key).kvs) == 0, f'{key} outlived its lease')


holders = []


def lock():
    granted = grant(10)
    held = locks.Lock(LockRequest(name=f'{name}/lock'.encode(), lease=granted), timeout=TIMEOUT)
    holders.append(granted)
    try:
        put(f'{name}/guarded', b'x')
        expect(holders == [granted], 'two hold the lock')
    finally:
        holders.remove(granted)
        locks.Unlock(UnlockRequest(key=held.key), timeout=TIMEOUT)
        revoke(granted)


for size in [1, 1 << 10, 8 << 10, 64 << 10, 1 << 20]:
    call('write', lambda: put(f'{name}/size/{size}', b'x' * size))
    worker('read', lambda size=size: read(f'{name}/size/{size}', size))
for i in range(3):
    worker('write', lambda i=i: put(f'{name}/write/{i}', b'x' * 100))
worker('transaction', transaction)
for i in range(2):
    worker('watch', lambda i=i: watch(f'{name}/watch/{i}'))
worker('lease', lease)
held = grant(60)
worker('keep-alive', lambda: keep_alive(held, 60, times=10))
for i in range(2):
    worker('lock', lock)
for thread in workers:
    thread.join()
