module cluster

go 1.26.0

// The version of k8s.io is that of `npm run tools -- kubernetes`, so that Go's build cache has most packages already.
require (
	k8s.io/api v0.37.2
	k8s.io/apiextensions-apiserver v0.37.2
	k8s.io/apimachinery v0.37.2
	k8s.io/client-go v0.37.2
	sigs.k8s.io/controller-runtime v0.25.3
)
