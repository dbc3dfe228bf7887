# Differences that are agreed, each with its reason. `where` is area/case/step, `facet` the part that differs; `real` and `ours` may narrow. All are globs
# (without character classes). An entry that no difference needs is named at the end of a whole run, which then fails.
- where: "*"
  facet: status
  real: '{*"status": 500*'
  ours: '{*"status": 4??*'
  because: "where Kubernetes answers 500 to bad input, we answer the fitting 4xx"
- where: "*"
  facet: "events *columnDefinitions[?].description"
  because: "records/kubernetes/README.md: descriptions of built-in types are not part of the data"
- where: "*"
  facet: "object *columnDefinitions[?].description"
  because: "records/kubernetes/README.md: descriptions of built-in types are not part of the data"
- where: "*"
  facet: "*kubernetes.io/description"
  because: "our own words for the certificate bundle of our own server"
- where: "*"
  facet: "object *userInfo.username"
  real: admin
  because: "the administrator of the printed kubeconfig has our own name"
- where: "*"
  facet: "object *userInfo.uid"
  real: admin
  because: "the administrator is a client certificate, which has no uid"
- where: "*"
  facet: "*message*"
  real: "*pkg/runtime/scheme.go*"
  because: "a message that names a file of Kubernetes' own source; status, reason and details are the same"
- where: "discovery/a kind of its own in discovery/*schemas of the kind"
  facet: "*.description"
  because: "records/kubernetes/README.md: descriptions of built-in types are not part of the data"
- where: "*"
  facet: "*managedFields"
  real: '*"f:ca.crt"*'
  ours: "<absent>"
  because: "kube-root-ca.crt is made by a controller of Kubernetes and by our server itself, which manages no fields"
- where: "definitions/several versions/*"
  facet: status
  because: "several versions refused with a clear message"
- where: "watches/a watch tells what happens/*ahead of the server"
  facet: status
  because: "a resourceVersion ahead of the server is 504 with cause ResourceVersionTooLarge; Kubernetes lets a watch wait in silence"
- where: "services/Endpoints/*a loopback address"
  facet: status
  because: "pods of one-machine mode have loopback addresses"
- where: "auth/health and version/*GET /version"
  facet: "object gitVersion"
  real: "v1.36.3"
  ours: "v1.36.3+moorage.*"
  because: "the version names whose server it is; the suffix is build metadata, which clients do not compare"
- where: "kubectl/kubectl asks/*explain*"
  facet: output
  because: "records/kubernetes/README.md: descriptions of built-in types are not part of the data"
- where: "kubectl/kubectl asks/*describe ns*"
  facet: output
  because: "quotas and limit ranges are not served, so kubectl does not speak of them"
- where: "discovery/aggregated discovery/*GET /api"
  facet: "object [4].subresources"
  because: "no proxying; the subresource proxy of Services is not served"
- where: "*endpoints*"
  facet: warnings
  real: "*v1 Endpoints is deprecated*"
  ours: "<absent>"
  because: "EndpointSlices, to which the warning sends people, are not served"
- where: "definitions/schemas that are refused/*[37]"
  facet: "*cause*"
  because: "Kubernetes' static cost estimate at CRD creation, its second complaint here, is not made"
- where: "services/PersistentVolumeClaims/*d-5 [5]"
  facet: warnings
  real: '*fractional byte value*is invalid*'
  ours: "<absent>"
  because: "both store 1 for 1e21 bytes, as there is no suffix beyond E; Kubernetes' warning speaks of 1e24 thousandths cut to 64 bits, of which ours keeps nothing"
- where: "kubectl/kubectl on a kind of its own/* explain barges"
  facet: output
  because: "records/kubernetes/README.md: descriptions of built-in fields (apiVersion, kind, metadata) are not part of the data"
- where: "webhooks/configurations that are refused/*"
  facet: "*message*"
  real: "*Syntax error: mismatched input '<EOF>' expecting {*"
  ours: "*Syntax error: mismatched input '<EOF>' expecting expression*"
  because: "the CEL library words a syntax error differently; the field and the position are the same"
- where: "cel/names that a rule may write and may not/*"
  facet: "*message*"
  real: "*1:12: reserved identifier: namespace*1:12: argument must be a simple name*"
  ours: "*compilation failed: ERROR: <input>:1:12: argument must be a simple name*"
  because: "the CEL library reports only one of the two errors at the same position"
