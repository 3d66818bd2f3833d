/** An informer of fabric8's client: prints what happens to the ConfigMap that this program makes after its start. */
import io.fabric8.kubernetes.api.model.ConfigMap;
import io.fabric8.kubernetes.api.model.ConfigMapBuilder;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.informers.ResourceEventHandler;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

public class Informer {
  public static void main(String[] args) throws Exception {
    var told = new LinkedBlockingQueue<String>();
    var handler = new ResourceEventHandler<ConfigMap>() {
      private void tell(String verb, ConfigMap map) {
        if (map.getMetadata().getName().equals("late")) told.add(verb + " " + map.getData().get("n"));
      }

      public void onAdd(ConfigMap map) {
        tell("add", map);
      }

      public void onUpdate(ConfigMap old, ConfigMap map) {
        tell("update", map);
      }

      public void onDelete(ConfigMap map, boolean unknown) {
        tell("delete", map);
      }
    };
    try (var client = new KubernetesClientBuilder().build()) {
      var maps = client.configMaps().inNamespace("default");
      try (var informer = maps.inform(handler)) {
        var map = new ConfigMapBuilder().withNewMetadata().withName("late").endMetadata().addToData("n", "1").build();
        client.resource(map).inNamespace("default").create();
        print(told);
        maps.withName("late").edit(m -> new ConfigMapBuilder(m).addToData("n", "2").build());
        print(told);
        maps.withName("late").delete();
        print(told);
      }
    }
  }

  private static void print(LinkedBlockingQueue<String> told) throws InterruptedException {
    System.out.println(told.poll(30, TimeUnit.SECONDS));
  }
}
