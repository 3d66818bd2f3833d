import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.TlsChannelCredentials;
import java.io.ByteArrayInputStream;
import java.io.File;
import java.io.InputStream;
import java.util.HexFormat;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Gives up calls with gRPC for Java. test/e2e/interop/impatient-clients.test.ts describes the program. */
public class Impatient {
  static final byte[] KEY = HexFormat.of().parseHex("0a0161");
  static final byte[] WATCH = HexFormat.of().parseHex("0a030a0161");
  static ManagedChannel channel;

  static class Bytes implements MethodDescriptor.Marshaller<InputStream> {
    public InputStream stream(InputStream value) {
      return value;
    }

    public InputStream parse(InputStream stream) {
      return InputStream.nullInputStream();
    }
  }

  /** A call that has been started, and whose request has been passed to the library. */
  static class Call extends ClientCall.Listener<InputStream> {
    final ClientCall<InputStream, InputStream> call;
    final BlockingQueue<Object> seen = new LinkedBlockingQueue<>();

    Call(String rpc, byte[] request, CallOptions options) {
      var type = rpc.startsWith("KV") ? MethodDescriptor.MethodType.UNARY : MethodDescriptor.MethodType.BIDI_STREAMING;
      var method = MethodDescriptor.newBuilder(new Bytes(), new Bytes()).setType(type).setFullMethodName("etcdserverpb." + rpc);
      call = channel.newCall(method.build(), options);
      call.start(this, new Metadata());
      call.request(Integer.MAX_VALUE);
      call.sendMessage(new ByteArrayInputStream(request));
    }

    public void onMessage(InputStream message) {
      seen.add(message);
    }

    public void onClose(Status status, Metadata trailers) {
      seen.add(status);
    }

    void awaitMessage() throws InterruptedException {
      if (seen.take() instanceof Status status) throw status.asRuntimeException();
    }
  }

  public static void main(String[] args) throws Exception {
    var credentials = args.length > 2
        ? TlsChannelCredentials.newBuilder().trustManager(new File(args[2])).build()
        : InsecureChannelCredentials.create();
    channel = Grpc.newChannelBuilder(args[0], credentials).build();
    var lasting = new Call("Watch/Watch", WATCH, CallOptions.DEFAULT);
    lasting.awaitMessage();
    for (int round = 0; round < Integer.parseInt(args[1]); round++) {
      new Call("KV/Range", KEY, CallOptions.DEFAULT).call.cancel("given up", null);
      new Call("Watch/Watch", WATCH, CallOptions.DEFAULT).call.cancel("given up", null);
      for (int micros = 1; micros < 5000; micros *= 4) {
        new Call("KV/Range", KEY, CallOptions.DEFAULT.withDeadlineAfter(micros, TimeUnit.MICROSECONDS)).call.halfClose();
      }
      var other = new Call("Watch/Watch", WATCH, CallOptions.DEFAULT);
      other.awaitMessage();
      var put = new Call("KV/Put", KEY, CallOptions.DEFAULT);
      put.call.halfClose();
      if (round % 2 == 0) other.call.halfClose();
      other.call.cancel("given up", null);
      put.awaitMessage();
      lasting.awaitMessage();
    }
    System.out.println("the watch had every event");
    channel.shutdownNow();
  }
}
