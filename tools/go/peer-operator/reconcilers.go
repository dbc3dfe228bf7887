package main

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

const (
	finalizer    = "moorage.internal/bench-peer"
	instanceName = "pocketid"
	resync       = 120 * time.Second
	// As in Moorage, a list shows that a name is free only if it is at most this old, and newer than the resource.
	nameLookupAge = 10 * time.Second
)

// instanceReconciler probes the server, and reports the verdict in the instance's status.
type instanceReconciler struct {
	client.Client
	server *pocketID
}

func (r *instanceReconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	var instance PocketIDInstance
	if err := r.Get(ctx, request.NamespacedName, &instance); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	result := verdict{"Working", "ServerResponds", "Pocket-ID accepts the API key"}
	if err := r.server.request(ctx, http.MethodGet, "/api/version/current", nil, &struct{}{}); err != nil {
		result = verdict{"Failing", "Unreachable", err.Error()}
	}

	if result != instance.Status.Health.verdict {
		patch := client.MergeFrom(instance.DeepCopyObject().(client.Object))
		instance.Status.Health = healthOf("Server", result)
		if err := r.Status().Patch(ctx, &instance, patch); err != nil {
			return ctrl.Result{}, err
		}
	}
	return ctrl.Result{RequeueAfter: resync}, nil
}

// clientReconciler keeps a client in Pocket-ID, and its credentials in a Secret. The benchmark deletes nothing.
type clientReconciler struct {
	client.Client
	server *pocketID
	events events.EventRecorder
}

func (r *clientReconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	resource := &PocketIDOIDCClient{}
	if err := r.Get(ctx, request.NamespacedName, resource); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	if err := r.addFinalizer(ctx, resource); err != nil {
		return ctrl.Result{}, err
	}

	var instance PocketIDInstance
	if err := r.Get(ctx, client.ObjectKey{Namespace: resource.Namespace, Name: instanceName}, &instance); err != nil {
		return ctrl.Result{}, err
	}
	if instance.Status.Health.Verdict != "Working" {
		return ctrl.Result{RequeueAfter: time.Second}, nil
	}

	before := resource.DeepCopyObject().(*PocketIDOIDCClient)
	registered, err := r.ensureClient(ctx, resource)
	if err != nil {
		return ctrl.Result{}, err
	}
	if registered, err = r.ensureSecret(ctx, resource, registered); err != nil {
		return ctrl.Result{}, err
	}

	r.report(resource, registered)
	if !reflect.DeepEqual(before.Status, resource.Status) {
		if err := r.Status().Patch(ctx, resource, client.MergeFrom(before)); err != nil {
			return ctrl.Result{}, err
		}
	}
	return ctrl.Result{RequeueAfter: resync}, nil
}

func (r *clientReconciler) addFinalizer(ctx context.Context, resource *PocketIDOIDCClient) error {
	if controllerutil.ContainsFinalizer(resource, finalizer) {
		return nil
	}

	patch := client.MergeFrom(resource.DeepCopyObject().(client.Object))
	controllerutil.AddFinalizer(resource, finalizer)
	return r.Patch(ctx, resource, patch)
}

// ensureClient adopts or creates the client, and reverts settings that differ from the spec.
func (r *clientReconciler) ensureClient(ctx context.Context, resource *PocketIDOIDCClient) (oidcClient, error) {
	existing, exists, err := r.server.find(ctx, resource.Name, oldestUsableList(resource))
	if err != nil {
		return existing, err
	}

	desired := oidcClient{
		ID: existing.ID, Name: resource.Name, CallbackURLs: resource.Spec.CallbackURLs, LogoutCallbackURLs: []string{},
	}
	switch {
	case !exists:
		existing, err = r.server.requestClient(ctx, http.MethodPost, "", desired)
		if err == nil {
			r.record(resource, "ClientCreated", "created client %q (id %s)", existing.Name, existing.ID)
		}
	case !reflect.DeepEqual(existing, desired):
		existing, err = r.server.requestClient(ctx, http.MethodPut, "/"+existing.ID, desired)
		if err == nil {
			r.record(resource, "ClientUpdated", "updated client %q", existing.Name)
		}
	}
	return existing, err
}

func oldestUsableList(resource *PocketIDOIDCClient) time.Time {
	if resource.Status.ClientID != "" {
		return time.Now().Add(-resync / 2)
	}

	oldest := time.Now().Add(-nameLookupAge)
	if resource.CreationTimestamp.After(oldest) {
		return resource.CreationTimestamp.Time
	}
	return oldest
}

// ensureSecret creates or updates the credentials Secret. After issuing a secret, it reads the client back.
func (r *clientReconciler) ensureSecret(
	ctx context.Context, resource *PocketIDOIDCClient, registered oidcClient,
) (oidcClient, error) {
	secret := &corev1.Secret{}
	err := r.Get(ctx, client.ObjectKey{Namespace: resource.Namespace, Name: secretName(resource)}, secret)
	if apierrors.IsNotFound(err) {
		if err := r.issueSecret(ctx, resource, registered.ID); err != nil {
			return registered, err
		}
		return r.server.requestClient(ctx, http.MethodGet, "/"+registered.ID, nil)
	}

	callbacks := fmt.Sprint(resource.Spec.CallbackURLs)
	if err != nil || string(secret.Data["callback_urls"]) == callbacks {
		return registered, err
	}

	secret.Data["callback_urls"] = []byte(callbacks)
	return registered, r.Update(ctx, secret)
}

func (r *clientReconciler) issueSecret(ctx context.Context, resource *PocketIDOIDCClient, id string) error {
	var issued struct{ Secret string }
	if err := r.server.request(ctx, http.MethodPost, "/api/oidc/clients/"+id+"/secrets", struct{}{}, &issued); err != nil {
		return err
	}

	url := r.server.url
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: resource.Namespace,
			Name:      secretName(resource),
			Labels:    map[string]string{"managed-by": "bench-peer"},
		},
		Data: map[string][]byte{
			"client_id":         []byte(id),
			"client_secret":     []byte(issued.Secret),
			"issuer_url":        []byte(url),
			"callback_urls":     []byte(fmt.Sprint(resource.Spec.CallbackURLs)),
			"authorization_url": []byte(url + "/authorize"),
			"token_url":         []byte(url + "/api/oidc/token"),
			"userinfo_url":      []byte(url + "/api/oidc/userinfo"),
			"jwks_url":          []byte(url + "/.well-known/jwks.json"),
		},
	}
	if err := ctrl.SetControllerReference(resource, secret, r.Scheme()); err != nil {
		return err
	}
	if err := r.Create(ctx, secret); err != nil {
		return err
	}

	now := metav1.Now()
	resource.Status.Secrets = []secretSummary{{Created: now, Active: true, Current: true}}
	resource.Status.LastRotatedAt = now
	r.record(resource, "SecretCreated", "stored a new client secret (initial)")
	return nil
}

func secretName(resource *PocketIDOIDCClient) string {
	return resource.Name + "-oidc-credentials"
}

func (r *clientReconciler) report(resource *PocketIDOIDCClient, registered oidcClient) {
	status := &resource.Status
	status.ObservedGeneration = resource.Generation
	status.ClientID = registered.ID
	status.Name = registered.Name
	status.ClientType = "standard"
	status.CallbackURLs = registered.CallbackURLs
	status.Credentials = credentials{secretName(resource), "client_secret", []string{"managed-by"}}
	status.Instance = boundInstance{resource.Namespace, instanceName, r.server.url}
	status.Health = healthOf("Registration", verdict{"Working", "Reconciled", ""})

	meta.SetStatusCondition(&status.Conditions, metav1.Condition{
		Type:               "Ready",
		Status:             metav1.ConditionTrue,
		Reason:             "Reconciled",
		Message:            "Pocket-ID has the client as declared",
		ObservedGeneration: resource.Generation,
	})
}

func (r *clientReconciler) record(resource *PocketIDOIDCClient, reason, message string, arguments ...any) {
	r.events.Eventf(resource, nil, corev1.EventTypeNormal, reason, "Reconcile", message, arguments...)
}
