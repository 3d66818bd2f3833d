// An ordinary envtest suite that knows nothing of Keel. It passes with the programs of `keel envtest DIR --cluster`.
package cluster

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

const patience = 2 * time.Minute

var k8s client.Client

var widgets = &apiextensionsv1.CustomResourceDefinition{
	ObjectMeta: metav1.ObjectMeta{Name: "widgets.example.com"},
	Spec: apiextensionsv1.CustomResourceDefinitionSpec{
		Group: "example.com",
		Scope: apiextensionsv1.NamespaceScoped,
		Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: "Widget", Plural: "widgets"},
		Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
			Name: "v1", Served: true, Storage: true,
			Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{Type: "object"}},
		}},
	},
}

func TestMain(m *testing.M) {
	env := &envtest.Environment{CRDs: []*apiextensionsv1.CustomResourceDefinition{widgets}, ControlPlaneStartTimeout: patience}
	config, err := env.Start()
	if err == nil {
		k8s, err = client.New(config, client.Options{})
	}
	if err == nil {
		m.Run()
		err = env.Stop()
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func TestOwnedObjectIsCollected(t *testing.T) {
	owner := widget("default")
	must(t, k8s.Create(t.Context(), owner))
	reference := metav1.NewControllerRef(owner, owner.GroupVersionKind())
	owned := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "owned", OwnerReferences: []metav1.OwnerReference{*reference}},
	}
	must(t, k8s.Create(t.Context(), owned))
	must(t, k8s.Delete(t.Context(), owner))
	eventually(t, owned, errors.IsNotFound)
}

func TestNamespaceGoesAway(t *testing.T) {
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "short-lived"}}
	content := widget(namespace.Name)
	must(t, k8s.Create(t.Context(), namespace))
	must(t, k8s.Create(t.Context(), content))
	must(t, k8s.Delete(t.Context(), namespace))
	eventually(t, namespace, errors.IsNotFound)
	eventually(t, content, errors.IsNotFound)
}

func TestDeploymentBecomesReady(t *testing.T) {
	labels := map[string]string{"app": "web"}
	deployment := &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"},
		Spec: appsv1.DeploymentSpec{
			Replicas: new(int32(2)),
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "nginx"}}},
			},
		},
	}
	must(t, k8s.Create(t.Context(), deployment))
	eventually(t, deployment, func(err error) bool { return err == nil && deployment.Status.ReadyReplicas == 2 })
}

func widget(namespace string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "example.com/v1",
		"kind":       "Widget",
		"metadata":   map[string]any{"namespace": namespace, "name": "one"},
	}}
}

// eventually reads the object again until the result of the read satisfies the condition.
func eventually(t *testing.T, object client.Object, holds func(error) bool) {
	t.Helper()
	must(t, wait.PollUntilContextTimeout(t.Context(), 50*time.Millisecond, patience, true, func(ctx context.Context) (bool, error) {
		return holds(k8s.Get(ctx, client.ObjectKeyFromObject(object), object)), nil
	}))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
