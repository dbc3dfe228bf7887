"""The layout that writes straight into kolla-ansible's configuration folder, in that tool's own form."""
