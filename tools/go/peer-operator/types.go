package main

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// These types have only the fields that the benchmark uses.

type PocketIDOIDCClient struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              clientSpec   `json:"spec"`
	Status            clientStatus `json:"status,omitzero"`
}

type clientSpec struct {
	CallbackURLs []string `json:"callbackUrls"`
}

type clientStatus struct {
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	ClientID           string             `json:"clientID,omitempty"`
	Name               string             `json:"name,omitempty"`
	ClientType         string             `json:"clientType,omitempty"`
	CallbackURLs       []string           `json:"callbackUrls,omitempty"`
	Credentials        credentials        `json:"credentials,omitzero"`
	Secrets            []secretSummary    `json:"secrets,omitempty"`
	LastRotatedAt      metav1.Time        `json:"lastRotatedAt,omitzero"`
	Instance           boundInstance      `json:"instance,omitzero"`
	Health             health             `json:"health,omitzero"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
}

type credentials struct {
	SecretName      string   `json:"secretName"`
	ClientSecretKey string   `json:"clientSecretKey"`
	Labels          []string `json:"labels"`
}

type secretSummary struct {
	Created metav1.Time `json:"created"`
	Active  bool        `json:"active"`
	Current bool        `json:"current"`
}

type boundInstance struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	URL       string `json:"url"`
}

type verdict struct {
	Verdict string `json:"verdict"`
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

type check struct {
	verdict `json:",inline"`
	Name    string `json:"name"`
}

type health struct {
	verdict `json:",inline"`
	Checks  []check `json:"checks"`
}

// healthOf builds `status.health` from one check.
func healthOf(name string, result verdict) health {
	return health{result, []check{{result, name}}}
}

type PocketIDOIDCClientList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []PocketIDOIDCClient `json:"items"`
}

type PocketIDInstance struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Status            struct {
		Health health `json:"health,omitzero"`
	} `json:"status,omitzero"`
}

type PocketIDInstanceList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []PocketIDInstance `json:"items"`
}

func addTypes(types *runtime.Scheme) {
	version := schema.GroupVersion{Group: "pocketid.internal", Version: "v1alpha1"}
	types.AddKnownTypes(version, &PocketIDOIDCClient{}, &PocketIDOIDCClientList{})
	types.AddKnownTypes(version, &PocketIDInstance{}, &PocketIDInstanceList{})
	metav1.AddToGroupVersion(types, version)
}

func (in *PocketIDOIDCClient) DeepCopyObject() runtime.Object {
	out := *in
	in.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	out.Spec.CallbackURLs = slices.Clone(in.Spec.CallbackURLs)
	out.Status.CallbackURLs = slices.Clone(in.Status.CallbackURLs)
	out.Status.Credentials.Labels = slices.Clone(in.Status.Credentials.Labels)
	out.Status.Secrets = slices.Clone(in.Status.Secrets)
	out.Status.Health.Checks = slices.Clone(in.Status.Health.Checks)
	out.Status.Conditions = slices.Clone(in.Status.Conditions)
	return &out
}

func (in *PocketIDInstance) DeepCopyObject() runtime.Object {
	out := *in
	in.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	out.Status.Health.Checks = slices.Clone(in.Status.Health.Checks)
	return &out
}

func (in *PocketIDOIDCClientList) DeepCopyObject() runtime.Object {
	out := *in
	out.Items = make([]PocketIDOIDCClient, len(in.Items))
	for index := range in.Items {
		out.Items[index] = *in.Items[index].DeepCopyObject().(*PocketIDOIDCClient)
	}
	return &out
}

func (in *PocketIDInstanceList) DeepCopyObject() runtime.Object {
	out := *in
	out.Items = make([]PocketIDInstance, len(in.Items))
	for index := range in.Items {
		out.Items[index] = *in.Items[index].DeepCopyObject().(*PocketIDInstance)
	}
	return &out
}
