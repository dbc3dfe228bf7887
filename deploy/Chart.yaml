apiVersion: v2
name: moorage
description: An operator for Keystone identity backends, Cinder volume backends and Pocket-ID clients, and a delegation service for OpenStack.
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.29.0-0"
