"""Gives up calls with grpcio. test/e2e/interop/impatient-clients.test.ts describes the program."""
import queue
import sys

import grpc

KEY, WATCH = bytes.fromhex('0a0161'), bytes.fromhex('0a030a0161')

if len(sys.argv) > 3:
    with open(sys.argv[3], 'rb') as file:
        channel = grpc.secure_channel(sys.argv[1], grpc.ssl_channel_credentials(file.read()))
else:
    channel = grpc.insecure_channel(sys.argv[1])
get, put = (channel.unary_unary(f'/etcdserverpb.KV/{rpc}') for rpc in ['Range', 'Put'])


class Watch:
    def __init__(self):
        self.requests = queue.SimpleQueue()
        self.requests.put(WATCH)
        self.responses = channel.stream_stream('/etcdserverpb.Watch/Watch')(iter(self.requests.get, None))

    def close(self):
        self.requests.put(None)
        self.responses.cancel()


lasting = Watch()
next(lasting.responses)
for _ in range(int(sys.argv[2])):
    get.future(KEY).cancel()
    Watch().close()
    hurried = [get.future(KEY, timeout=4 ** i / 1e6) for i in range(7)]
    other = Watch()
    next(other.responses)
    written = put.future(KEY)
    other.close()
    written.result()
    next(lasting.responses)
lasting.close()
print('the watch had every event')
