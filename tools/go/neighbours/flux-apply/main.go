// Command flux-apply reconciles the Kustomization flux-system/openstack once, with Flux's own library.
// Like kustomize-controller, it applies the new commit, prunes what only the old one has, and waits until all is healthy.
//
// Usage: flux-apply KUBECONFIG NEW.yaml OLD.yaml TIMEOUT
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	"github.com/fluxcd/cli-utils/pkg/kstatus/polling"
	"github.com/fluxcd/pkg/ssa"
	"github.com/fluxcd/pkg/ssa/normalize"
	"github.com/fluxcd/pkg/ssa/utils"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx := context.Background()
	config := must(clientcmd.BuildConfigFromFlags("", os.Args[1]))

	// Flux leaves rate limiting to the API server. The client's limiter could end the wait without naming an object.
	config.QPS = -1

	kube := must(client.New(config, client.Options{}))
	poller := polling.NewStatusPoller(kube, kube.RESTMapper(), polling.Options{})
	manager := ssa.NewResourceManager(kube, poller, ssa.Owner{Field: "kustomize-controller", Group: "kustomize.toolkit.fluxcd.io"})

	objects := must(utils.ReadObjects(must(os.Open(os.Args[2]))))
	check(normalize.UnstructuredList(objects))
	manager.SetOwnerLabels(objects, "openstack", "flux-system")

	// Flux takes over the fields that kubectl has set.
	options := ssa.DefaultApplyOptions()
	options.Cleanup.FieldManagers = []ssa.FieldManager{
		{Name: "kubectl", OperationType: meta.ManagedFieldsOperationApply},
		{Name: "kubectl", OperationType: meta.ManagedFieldsOperationUpdate},
		{Name: "before-first-apply", OperationType: meta.ManagedFieldsOperationUpdate},
	}
	applied := must(manager.ApplyAllStaged(ctx, objects, options))
	fmt.Println(applied)

	stale := slices.DeleteFunc(must(utils.ReadObjects(must(os.Open(os.Args[3])))), func(old *unstructured.Unstructured) bool {
		return slices.ContainsFunc(objects, func(kept *unstructured.Unstructured) bool {
			return utils.FmtUnstructured(kept) == utils.FmtUnstructured(old)
		})
	})
	fmt.Println(must(manager.DeleteAll(ctx, stale, ssa.DeleteOptions{
		PropagationPolicy: meta.DeletePropagationBackground,
		Inclusions:        manager.GetOwnerLabels("openstack", "flux-system"),
		Exclusions:        map[string]string{"kustomize.toolkit.fluxcd.io/prune": "disabled"},
	})))

	wait := ssa.WaitOptions{Interval: 5 * time.Second, Timeout: must(time.ParseDuration(os.Args[4])), FailFast: true}
	check(manager.WaitForSet(applied.ToObjMetadataSet(), wait))
}
