// The peer operator reconciles OIDC clients with controller-runtime, as a baseline for the benchmarks.
//
// It does the work of bench/pocketid/peer_kopf_full.py. It keeps the library's defaults, including one worker per
// controller, unless BENCH_WORKERS is set. Only the metrics server is off, because it would listen on all addresses.
//
// Environment: KUBECONFIG, BENCH_NAMESPACE, BENCH_POCKETID (a URL), BENCH_API_KEY, and BENCH_READY, a file that it
// writes once it runs.
package main

import (
	"context"
	"log"
	"os"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
)

func main() {
	ctrl.SetLogger(zap.New())
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	types := runtime.NewScheme()
	if err := scheme.AddToScheme(types); err != nil {
		return err
	}
	addTypes(types)

	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{
		Scheme:  types,
		Cache:   cache.Options{DefaultNamespaces: map[string]cache.Config{os.Getenv("BENCH_NAMESPACE"): {}}},
		Metrics: metricsserver.Options{BindAddress: "0"},
	})
	if err != nil {
		return err
	}

	if err := addControllers(mgr); err != nil {
		return err
	}

	reportReady := func(context.Context) error { return os.WriteFile(os.Getenv("BENCH_READY"), []byte("{}"), 0o600) }
	if err := mgr.Add(manager.RunnableFunc(reportReady)); err != nil {
		return err
	}
	return mgr.Start(ctrl.SetupSignalHandler())
}

// addControllers filters the watches so that, as in Moorage, the operator's own writes cause no further reconcile.
func addControllers(mgr ctrl.Manager) error {
	server := &pocketID{url: os.Getenv("BENCH_POCKETID"), apiKey: os.Getenv("BENCH_API_KEY")}
	edits := builder.WithPredicates(predicate.GenerationChangedPredicate{})
	deletions := builder.WithPredicates(predicate.Funcs{
		CreateFunc: func(event.CreateEvent) bool { return false },
		UpdateFunc: func(event.UpdateEvent) bool { return false },
	})

	err := ctrl.NewControllerManagedBy(mgr).
		For(&PocketIDInstance{}, edits).
		Complete(&instanceReconciler{Client: mgr.GetClient(), server: server})
	if err != nil {
		return err
	}

	workers, _ := strconv.Atoi(os.Getenv("BENCH_WORKERS")) // zero selects the default
	return ctrl.NewControllerManagedBy(mgr).
		For(&PocketIDOIDCClient{}, edits).
		Owns(&corev1.Secret{}, deletions).
		WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Complete(&clientReconciler{Client: mgr.GetClient(), server: server, events: mgr.GetEventRecorder("bench-peer")})
}
