site_name: Moorage
hooks: [tools/mkdocs_hooks.py]
theme:
  name: material
  font: false  # the site loads nothing from other hosts
  features: [content.code.copy, navigation.footer, search.highlight]
markdown_extensions:
  - sane_lists
  - pymdownx.superfences
  - toc: {permalink: true, toc_depth: 3}
validation:
  omitted_files: warn
  unrecognized_links: warn
  anchors: warn
not_in_nav: /adr/0*.md
nav:  # tools/mkdocs_hooks.py adds the section Examples
  - Overview: index.md
  - Get started:
      - guides/demo.md
      - guides/one-machine.md
      - guides/kubernetes.md
      - guides/check-manifests.md
      - guides/risky-edits.md
      - guides/extra-options.md
  - Existing clouds:
      - guides/audit.md
      - guides/existing-cloud.md
      - guides/existing-federation.md
      - guides/export.md
      - guides/keystone-existing-database.md
  - Keystone:
      - guides/keystone.md
      - guides/ldap.md
      - guides/ldap-change.md
      - guides/ldap-detach.md
      - guides/oidc.md
      - guides/saml.md
      - guides/horizon.md
      - guides/providers.md
      - guides/import-keystone.md
      - guides/keystone-switch.md
      - guides/keystone-maintenance.md
      - guides/cannot-log-in.md
  - Cinder:
      - guides/cinder.md
      - guides/cinder-rbd.md
      - guides/cinder-nfs.md
      - guides/cinder-backups.md
      - guides/cinder-move.md
      - guides/cinder-neighbours.md
      - guides/cinder-broker.md
      - guides/cinder-rotate-key.md
      - guides/cinder-detach.md
      - guides/cinder-troubleshooting.md
  - Pocket-ID:
      - guides/pocketid-client.md
      - guides/pocketid-rotation.md
      - guides/pocketid-machine-tokens.md
      - guides/pocketid-instance.md
      - guides/pocketid-adopt.md
      - guides/pocketid-switch.md
      - guides/pocketid-versions.md
      - guides/pocketid-keystone.md
      - guides/pocketid-not-ready.md
  - Service delegation:
      - delegation/quick-start.md
      - delegation/deployment.md
      - delegation/helm.md
      - delegation/spire.md
      - delegation/kubernetes.md
      - delegation/integrate-a-service.md
      - delegation/migrate-from-trusts.md
      - delegation/heat.md
      - delegation/aodh.md
      - delegation/mistral.md
      - delegation/glance.md
      - delegation/compatibility.md
      - delegation/storage.md
      - delegation/rotate-and-upgrade.md
      - delegation/security.md
      - delegation/api.md
  - Operate:
      - guides/not-ready.md
      - guides/operations.md
      - guides/backup.md
      - guides/pods.md
      - guides/other-operators.md
      - guides/target-clusters.md
  - Reference:
      - reference/commands.md
      - reference/helm-values.md
      - reference/keystone.md
      - keystone-objects.md
      - reference/externalkeystone.md
      - reference/keystoneidentitybackend.md
      - reference/cinder.md
      - reference/cinderbackend.md
      - reference/cinderbackupbackend.md
      - reference/pocketidinstance.md
      - reference/pocketidoidcclient.md
      - reference/pocketiduser.md
      - reference/pocketidusergroup.md
      - reference/pocketidapi.md
      - reference/delegatableservice.md
      - reference/delegation-configuration.md
      - reference/delegation-endpoints.md
      - reference/metrics.md
      - reference/one-machine.md
      - reference/node-events.md
  - Project:
      - architecture.md
      - adr/README.md
      - benchmarks.md
      - tempest.md
      - security.md
      - changelog.md
      - contributing.md
      - releasing.md
