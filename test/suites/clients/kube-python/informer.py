"""An informer of the official Python client: prints what happens to the ConfigMap that this program makes after its start."""
import queue

from kubernetes import client, config
from kubernetes.informer import ADDED, DELETED, MODIFIED, SharedInformer

config.load_kube_config()
core = client.CoreV1Api()
told = queue.Queue()
informer = SharedInformer(core.list_namespaced_config_map, namespace="default")


def tell(verb):
    def handler(config_map):
        if config_map.metadata.name == "late":
            told.put(f"{verb} {config_map.data['n']}")

    return handler


for event, verb in (ADDED, "add"), (MODIFIED, "update"), (DELETED, "delete"):
    informer.add_event_handler(event, tell(verb))
informer.start()
body = client.V1ConfigMap(metadata=client.V1ObjectMeta(name="late"), data={"n": "1"})
core.create_namespaced_config_map("default", body)
print(told.get(timeout=30))
body.data["n"] = "2"
core.replace_namespaced_config_map("late", "default", body)
print(told.get(timeout=30))
core.delete_namespaced_config_map("late", "default")
print(told.get(timeout=30))
informer.stop()
