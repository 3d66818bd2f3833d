// Informers of client-go, in JSON and in protobuf: print what happens to the ConfigMap that this program makes after their start.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	v1 "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	for _, contentType := range []string{"application/json", "application/vnd.kubernetes.protobuf"} {
		watch(contentType)
	}
}

func watch(contentType string) {
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	must(err)
	config.ContentType = contentType
	config.AcceptContentTypes = contentType + ",application/json"
	client := kubernetes.NewForConfigOrDie(config)
	told := make(chan string, 10)
	tell := func(verb string, object any) {
		if m, ok := object.(*v1.ConfigMap); ok && m.Name == "late" {
			told <- verb + " " + m.Data["n"]
		}
	}
	factory := informers.NewSharedInformerFactory(client, 0)
	informer := factory.Core().V1().ConfigMaps().Informer()
	_, err = informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(o any) { tell("add", o) },
		UpdateFunc: func(_, o any) { tell("update", o) },
		DeleteFunc: func(o any) { tell("delete", o) },
	})
	must(err)
	stop := make(chan struct{})
	defer close(stop)
	factory.Start(stop)
	factory.WaitForCacheSync(stop)

	ctx := context.Background()
	maps := client.CoreV1().ConfigMaps("default")
	late := &v1.ConfigMap{ObjectMeta: meta.ObjectMeta{Name: "late"}, Data: map[string]string{"n": "1"}}
	_, err = maps.Create(ctx, late, meta.CreateOptions{})
	must(err)
	print(told)
	late.Data["n"] = "2"
	_, err = maps.Update(ctx, late, meta.UpdateOptions{})
	must(err)
	print(told)
	must(maps.Delete(ctx, "late", meta.DeleteOptions{}))
	print(told)
}

func print(told chan string) {
	select {
	case text := <-told:
		fmt.Println(text)
	case <-time.After(30 * time.Second):
		fmt.Println("nothing within 30 s")
		os.Exit(1)
	}
}
