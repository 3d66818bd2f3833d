import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.options.WatchOption;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.ConcurrentHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * One jetcd client that a test steers: Limits URL USER. Each line of its input is a command and a name. It prints the line again
 * with the result, and does not wait for one command before it reads the next.
 */
public class Limits {
  final Client client;
  final Map<String, Long> leases = new ConcurrentHashMap<>();
  final Map<String, ByteSequence> locks = new ConcurrentHashMap<>();

  Limits(Client client) {
    this.client = client;
  }

  public static void main(String[] args) throws Exception {
    var user = bytes(args[1]);
    try (var client = Client.builder().endpoints(args[0]).user(user).password(user).build()) {
      var program = new Limits(client);
      new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines().forEach(program::run);
    }
  }

  void run(String line) {
    var words = line.split(" ");
    start(words[0], words[1]).whenComplete((value, err) -> say(line, err == null ? "ok" : textOf(err)));
  }

  CompletableFuture<?> start(String command, String name) {
    var key = bytes(name);
    return switch (command) {
      case "put" -> client.getKVClient().put(key, key);
      case "get" -> client.getKVClient().get(key);
      case "grant" -> client.getLeaseClient().grant(600).thenAccept(lease -> leases.put(name, lease.getID()));
      case "renew" -> client.getLeaseClient().keepAliveOnce(leases.get(name));
      case "revoke" -> client.getLeaseClient().revoke(leases.get(name));
      case "lock" -> client.getLockClient().lock(bytes("lock"), leases.get(name)).thenAccept(lock -> locks.put(name, lock.getKey()));
      case "unlock" -> client.getLockClient().unlock(locks.get(name));
      case "watch" -> watch(name);
      default -> throw new IllegalArgumentException(command);
    };
  }

  CompletableFuture<?> watch(String name) {
    var created = new CompletableFuture<Void>();
    var listener = Watch.listener(
        response -> {
          if (response.isCreatedNotify()) created.complete(null);
          else say("event " + name, "ok");
        },
        err -> say("error " + name, textOf(err)),
        () -> say("closed " + name, "ok"));
    client.getWatchClient().watch(bytes(name), WatchOption.builder().withCreateNotify(true).build(), listener);
    return created;
  }

  static String textOf(Throwable err) {
    while (err.getCause() != null) err = err.getCause();
    return err.getMessage();
  }

  static void say(String subject, String result) {
    System.out.println(subject + ": " + result);
  }

  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }
}
