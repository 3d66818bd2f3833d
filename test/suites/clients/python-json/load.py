"""A program with etcd3gw, on the JSON gateway: load.py NAME ENDPOINTS SECONDS RATE [CA-FILE], see test/suites/README.md."""
import os
import queue
import sys
import threading
import time

from etcd3gw.client import Etcd3Client
from etcd3gw.watch import Watcher

TIMEOUT = 20
name, endpoints, seconds, rate = sys.argv[1], sys.argv[2], float(sys.argv[3]), float(sys.argv[4])
ca_file = sys.argv[5] if len(sys.argv) > 5 else None
# etcd3gw has no failover, so it calls a member that the suite does not kill.
host, port = endpoints.split(',')[-1].split(':')


def connect():
    client = Etcd3Client(host, int(port), 'https' if ca_file else 'http', ca_file, timeout=TIMEOUT, api_path='/v3/')
    client.session.trust_env = False
    return client


def work(what, once, *args):
    client, end = connect(), time.time() + seconds
    while time.time() < end:
        began, problem = time.time(), ''
        try:
            once(client, *args)
        except Exception as error:
            problem = repr(error).replace('\n', ' ')
        sys.stdout.write(f'{what} {began * 1000:.0f} {(time.time() - began) * 1000:.3f} {problem}\n')
        time.sleep(max(0, began + (1 / rate if rate else 0) - time.time()))


def write(client, key):
    value = os.urandom(100)
    client.put(key, value)
    assert client.get(key) == [value], f'{key} has another value than was written'


def watch(client, key, size):
    """The watch must catch up on two writes, and then see two more as they happen."""
    values, events = [os.urandom(size) for _ in range(4)], queue.SimpleQueue()
    client.put(key, values[0])
    revision = int(client.get(key, metadata=True)[0][1]['mod_revision'])
    client.put(key, values[1])
    watcher = Watcher(client, key, events.put, start_revision=revision)
    try:
        for value in values[2:]:
            client.put(key, value)
        for value in values:
            assert events.get(timeout=TIMEOUT)['kv']['value'] == value, f'the watch of {key} has a wrong event'
    finally:
        watcher.stop()


idle = [Watcher(connect(), f'{name}/idle', lambda event: None) for _ in range(100)]
jobs = [('write', write, f'{name}/write/{i}') for i in range(3)]
jobs += [('watch', watch, f'{name}/watch/{size}', size) for size in [10, 5_000, 50_000]]
workers = [threading.Thread(target=work, args=job) for job in jobs]
for worker in workers:
    worker.start()
for worker in workers:
    worker.join()
for watcher in idle:
    watcher.stop()
