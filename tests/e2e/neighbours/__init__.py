"""The production example on kube-apiserver, beside cert-manager, Flux and a replicated MariaDB."""
