import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.KeyValue;
import io.etcd.jetcd.Lease;
import io.etcd.jetcd.Lock;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.watch.WatchResponse;
import java.io.File;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/** A program with one jetcd client: Load NAME ENDPOINTS SECONDS RATE [CA-FILE], see test/suites/README.md. */
public class Load {
  static final int TIMEOUT_S = 20;

  interface Action {
    void run() throws Exception;
  }

  final String name;
  final double seconds;
  final double rate;
  final KV kv;
  final Lease leases;
  final Lock locks;
  final Watch watches;
  final List<Thread> workers = new ArrayList<>();
  final AtomicInteger holders = new AtomicInteger();

  Load(Client client, String name, double seconds, double rate) {
    this.name = name;
    this.seconds = seconds;
    this.rate = rate;
    kv = client.getKVClient();
    leases = client.getLeaseClient();
    locks = client.getLockClient();
    watches = client.getWatchClient();
  }

  public static void main(String[] args) throws Exception {
    var scheme = args.length > 4 ? "https://" : "http://";
    var builder = Client.builder()
        .endpoints(Stream.of(args[1].split(",")).map(scheme::concat).toArray(String[]::new));
    if (args.length > 4) builder.sslContext(ssl -> ssl.trustManager(new File(args[4])));
    try (var client = builder.build()) {
      new Load(client, args[0], Double.parseDouble(args[2]), Double.parseDouble(args[3])).run();
    }
  }

  void run() throws Exception {
    for (int size : new int[] {1, 1 << 10, 8 << 10, 64 << 10, 1 << 20}) {
      var key = bytes(name + "/size/" + size);
      call("write", () -> get(kv.put(key, bytes("x".repeat(size)))));
      worker("read", () -> {
        var found = get(kv.get(key)).getKvs();
        expect(found.size() == 1 && found.get(0).getValue().size() == size, key);
      });
    }
    for (int i = 0; i < 3; i++) {
      var key = bytes(name + "/write/" + i);
      worker("write", () -> get(kv.put(key, bytes("x".repeat(100)))));
    }
    worker("transaction", this::transaction);
    for (int i = 0; i < 2; i++) {
      var key = bytes(name + "/watch/" + i);
      worker("watch", () -> watch(key));
    }
    worker("lease", this::lease);
    long held = get(leases.grant(60)).getID();
    worker("keep-alive", () -> {
      long left = get(leases.keepAliveOnce(held)).getTTL();
      expect(left == 60, left + " s are left");
    });
    for (int i = 0; i < 2; i++) worker("lock", this::lock);
    for (var thread : workers) thread.join();
  }

  void transaction() throws Exception {
    var key = bytes(name + "/counter");
    var found = get(kv.get(key)).getKvs();
    long count = found.isEmpty() ? 0 : Long.parseLong(found.get(0).getValue().toString(UTF_8));
    long revision = found.isEmpty() ? 0 : found.get(0).getModRevision();
    var reread = Op.get(key, GetOption.DEFAULT);
    var done = get(kv.txn()
        .If(new Cmp(key, Cmp.Op.EQUAL, CmpTarget.modRevision(revision)))
        .Then(Op.put(key, bytes(String.valueOf(count + 1)), PutOption.DEFAULT), reread)
        .Else(reread)
        .commit());
    expect(done.isSucceeded() && done.getGetResponses().size() == 1, "nobody else writes " + key);
  }

  void watch(ByteSequence key) throws Exception {
    var value = bytes(String.valueOf(System.nanoTime()));
    BlockingQueue<Object> seen = new LinkedBlockingQueue<>();
    // A member may be behind: without a revision the watch could begin with the last write.
    long next = get(kv.get(key)).getHeader().getRevision() + 1;
    var options = io.etcd.jetcd.options.WatchOption.builder().withRevision(next).build();
    try (var watcher = watches.watch(key, options, (WatchResponse response) -> seen.add(response), seen::add)) {
      get(kv.put(key, value));
      var first = seen.poll(TIMEOUT_S, TimeUnit.SECONDS);
      if (first instanceof Exception) throw (Exception) first;
      expect(first != null, "no event of " + key);
      KeyValue event = ((WatchResponse) first).getEvents().get(0).getKeyValue();
      expect(event.getValue().equals(value), key + " became " + value + ", the watch says " + event.getValue());
    }
  }

  void lease() throws Exception {
    var key = bytes(name + "/leased");
    long lease = get(leases.grant(30)).getID();
    get(kv.put(key, ByteSequence.EMPTY, PutOption.builder().withLeaseId(lease).build()));
    get(leases.keepAliveOnce(lease));
    get(leases.revoke(lease));
    expect(get(kv.get(key)).getCount() == 0, key + " outlived its lease");
  }

  void lock() throws Exception {
    long lease = get(leases.grant(10)).getID();
    var held = get(locks.lock(bytes(name + "/lock"), lease)).getKey();
    try {
      expect(holders.incrementAndGet() == 1, "two hold the lock");
      get(kv.put(bytes(name + "/guarded"), bytes("x")));
    } finally {
      holders.decrementAndGet();
      get(locks.unlock(held));
      get(leases.revoke(lease));
    }
  }

  /** Does the same again and again, without a pause or at the rate. */
  void worker(String what, Action once) {
    var thread = new Thread(() -> {
      long end = System.nanoTime() + (long) (seconds * 1e9);
      while (System.nanoTime() < end) {
        long next = System.nanoTime() + (rate > 0 ? (long) (1e9 / rate) : 0);
        call(what, once);
        try {
          TimeUnit.NANOSECONDS.sleep(next - System.nanoTime());
        } catch (InterruptedException e) {
          return;
        }
      }
    });
    workers.add(thread);
    thread.start();
  }

  static void call(String what, Action once) {
    long at = System.currentTimeMillis();
    long began = System.nanoTime();
    var problem = "";
    try {
      once.run();
    } catch (Exception e) {
      problem = String.valueOf(e instanceof ExecutionException ? e.getCause() : e).replace('\n', ' ');
    }
    System.out.println(what + " " + at + " " + (System.nanoTime() - began) / 1000 / 1000.0 + " " + problem);
  }

  static <T> T get(CompletableFuture<T> answer) throws Exception {
    return answer.get(TIMEOUT_S, TimeUnit.SECONDS);
  }

  static void expect(boolean ok, Object text) {
    if (!ok) throw new IllegalStateException("wrong answer: " + text);
  }

  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }
}
