"""The Kubernetes objects of a Pocket-ID that Moorage deploys."""
