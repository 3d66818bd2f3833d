# Gives up calls with gRPC for Ruby. test/e2e/interop/impatient-clients.test.ts describes the program.
require 'grpc'

KEY = ['0a0161'].pack('H*')
WATCH = ['0a030a0161'].pack('H*')
SAME = ->(bytes) { bytes }

endpoint, rounds, ca_file = ARGV
credentials = ca_file ? GRPC::Core::ChannelCredentials.new(File.read(ca_file)) : :this_channel_is_insecure
STUB = GRPC::ClientStub.new(endpoint, credentials)

def call(rpc, **options)
  STUB.request_response("/etcdserverpb.KV/#{rpc}", KEY, SAME, SAME, return_op: true, **options)
end

def watch
  STUB.server_streamer('/etcdserverpb.Watch/Watch', WATCH, SAME, SAME, return_op: true)
end

def expecting_failure
  yield
rescue GRPC::BadStatus, GRPC::Core::CallError
  nil
end

lasting = watch.execute
lasting.next
rounds.to_i.times do
  cancelled = call('Range')
  thread = Thread.new { expecting_failure { cancelled.execute } }
  Thread.pass
  cancelled.cancel
  thread.join
  7.times { |i| expecting_failure { call('Range', deadline: Time.now + (4**i) / 1e6).execute } }
  other = watch
  expecting_failure { other.execute { other.cancel } }
  call('Put').execute
  lasting.next
end
puts 'the watch had every event'
$stdout.flush
exit!(0)
