/** An informer of the official Java client: prints what happens to the ConfigMap that this program makes after its start. */
import io.kubernetes.client.informer.ResourceEventHandler;
import io.kubernetes.client.informer.SharedInformerFactory;
import io.kubernetes.client.openapi.apis.CoreV1Api;
import io.kubernetes.client.openapi.models.V1ConfigMap;
import io.kubernetes.client.openapi.models.V1ConfigMapList;
import io.kubernetes.client.openapi.models.V1ObjectMeta;
import io.kubernetes.client.util.CallGeneratorParams;
import io.kubernetes.client.util.ClientBuilder;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

public class Informer {
  public static void main(String[] args) throws Exception {
    var told = new LinkedBlockingQueue<String>();
    var client = ClientBuilder.standard().build();
    client.setReadTimeout(0);
    var core = new CoreV1Api(client);
    var factory = new SharedInformerFactory(client);
    var informer = factory.sharedIndexInformerFor(
        (CallGeneratorParams p) -> core.listNamespacedConfigMap("default")
            .resourceVersion(p.resourceVersion).timeoutSeconds(p.timeoutSeconds).watch(p.watch).buildCall(null),
        V1ConfigMap.class, V1ConfigMapList.class);
    informer.addEventHandler(new ResourceEventHandler<V1ConfigMap>() {
      private void tell(String verb, V1ConfigMap map) {
        if (map.getMetadata().getName().equals("late")) told.add(verb + " " + map.getData().get("n"));
      }

      public void onAdd(V1ConfigMap map) {
        tell("add", map);
      }

      public void onUpdate(V1ConfigMap old, V1ConfigMap map) {
        tell("update", map);
      }

      public void onDelete(V1ConfigMap map, boolean unknown) {
        tell("delete", map);
      }
    });
    factory.startAllRegisteredInformers();
    while (!informer.hasSynced()) Thread.sleep(20);
    var map = new V1ConfigMap().metadata(new V1ObjectMeta().name("late")).putDataItem("n", "1");
    core.createNamespacedConfigMap("default", map).execute();
    print(told);
    core.replaceNamespacedConfigMap("late", "default", map.putDataItem("n", "2")).execute();
    print(told);
    core.deleteNamespacedConfigMap("late", "default").execute();
    print(told);
    System.exit(0);
  }

  private static void print(LinkedBlockingQueue<String> told) throws InterruptedException {
    System.out.println(told.poll(30, TimeUnit.SECONDS));
  }
}
