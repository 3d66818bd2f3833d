import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import io.etcd.jetcd.watch.WatchResponse;

/** Follow URL USER PASSWORD KEY: keeps a key on a lease of 20 s, and prints the values of KEY. */
public class Follow {
  public static void main(String[] args) throws Exception {
    var builder = Client.builder().endpoints(args[0]);
    // jetcd fails if it has a password while authentication is off.
    if (!args[1].isEmpty()) builder.user(bytes(args[1])).password(bytes(args[2]));
    var client = builder.build();
    long lease = client.getLeaseClient().grant(20).get().getID();
    client.getKVClient().put(bytes("/service/leases/java"), bytes(""), PutOption.builder().withLeaseId(lease).build()).get();
    client.getLeaseClient().keepAlive(lease, Observers.observer(renewed -> {}));
    var listener = Watch.listener(Follow::print, error -> System.out.println("ended: " + error.getMessage()));
    client.getWatchClient().watch(bytes(args[3]), WatchOption.builder().withCreateNotify(true).build(), listener);
    Thread.currentThread().join();
  }

  static void print(WatchResponse response) {
    if (response.isCreatedNotify()) System.out.println("created");
    for (var event : response.getEvents()) System.out.println(event.getKeyValue().getValue().toString(UTF_8));
  }

  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }
}
