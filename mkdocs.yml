site_name: Moorage
hooks: [tools/mkdocs_hooks.py]
theme:
  name: material
  font: false  # the site loads nothing from other hosts
  logo: icon.svg
  favicon: icon.svg
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Switch to light mode}
  features: [content.code.copy, navigation.footer, search.highlight]
extra_css: [style.css]
markdown_extensions:
  - admonition
  - sane_lists
  - pymdownx.highlight: {pygments_lang_class: true}
  - pymdownx.superfences
  - toc: {permalink: true, toc_depth: 3}
validation:
  omitted_files: warn
  unrecognized_links: warn
  anchors: warn
not_in_nav: /adr/0*.md
nav:  # tools/mkdocs_hooks.py adds the section Examples
  - Overview: index.md
  - Start here:
      - concepts.md
      - guides/install.md
      - guides/tutorial.md
      - guides/choose.md
      - guides/one-machine.md
      - guides/keystone.md
      - guides/ldap.md
      - guides/oidc.md
      - guides/roles.md
      - guides/not-ready.md
      - guides/backup.md
      - guides/cinder.md
      - guides/kubernetes.md
      - guides/existing-cloud.md
      - guides/kolla-ansible.md
      - delegation/quick-start.md
  - supported.md
  - Existing clouds:
      - guides/audit.md
      - guides/existing-federation.md
      - guides/existing-cloud-automation.md
      - guides/kolla-ansible-maintenance.md
      - guides/export.md
      - guides/import-keystone.md
      - guides/keystone-existing-database.md
      - guides/switch-operators.md
  - Keystone:
      - guides/active-directory.md
      - guides/saml.md
      - guides/horizon.md
      - guides/keystone-maintenance.md
      - guides/ldap-maintenance.md
      - guides/oidc-maintenance.md
      - guides/cannot-log-in.md
      - guides/offboard.md
  - Cinder:
      - guides/cinder-nfs.md
      - guides/cinder-backups.md
      - guides/cinder-neighbours.md
      - guides/cinder-existing-database.md
      - guides/cinder-maintenance.md
      - guides/cinder-upgrade.md
      - guides/cinder-restore.md
      - guides/cinder-troubleshooting.md
  - Pocket-ID:
      - guides/pocketid-client.md
      - guides/pocketid-rotation.md
      - guides/pocketid-instance.md
      - guides/pocketid-adopt.md
      - guides/pocketid-keystone.md
  - Service delegation:
      - Deploy:
          - delegation/deployment.md
          - delegation/helm.md
          - delegation/kolla-ansible.md
          - delegation/spire.md
          - delegation/horizon.md
          - delegation/integrate-a-service.md
      - Clusters and CI jobs:
          - delegation/clusters.md
          - delegation/ci.md
      - Migrate:
          - delegation/migrate-from-trusts.md
          - delegation/heat.md
          - delegation/aodh-mistral.md
          - delegation/glance.md
      - Operate:
          - delegation/operations.md
          - delegation/actors.md
          - delegation/storage.md
          - delegation/audit-log.md
          - delegation/rotate-secrets.md
          - delegation/breach.md
  - Operate:
      - guides/everyday-commands.md
      - guides/demo.md
      - guides/operations.md
      - guides/backup-kubernetes.md
      - guides/upgrade.md
      - guides/gitops.md
      - guides/target-clusters.md
  - Reference:
      - reference/commands.md
      - reference/reasons.md
      - reference/troubleshooting.md
      - reference/installation.md
      - reference/helm-values.md
      - Resources:
          - reference/keystone.md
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
          - reference/common-fields.md
      - Settings:
          - reference/held-changes.md
          - reference/risky-edits.md
          - reference/extra-options.md
          - reference/reserved-options.md
          - reference/pods.md
          - reference/other-operators.md
          - reference/database-servers.md
          - reference/manifests.md
      - Systems:
          - reference/keystone-operations.md
          - reference/ldap.md
          - reference/providers.md
          - reference/when-access-ends.md
          - reference/cinder-setup.md
          - reference/cinder-operations.md
          - reference/cinder-patches.md
          - reference/cinder-status.md
          - reference/pocketid.md
          - reference/existing-cloud.md
          - reference/audit.md
          - reference/state.md
          - reference/offboard.md
          - reference/export.md
          - reference/switch-operators.md
      - Delegation:
          - reference/delegation-terms.md
          - delegation/security.md
          - delegation/api.md
          - delegation/compatibility.md
          - reference/delegation-commands.md
          - reference/delegation-configuration.md
          - reference/delegation-endpoints.md
      - Operations:
          - reference/keystone-checks.md
          - reference/provider-probes.md
          - reference/metrics.md
          - reference/alerts.md
          - reference/kubernetes.md
          - reference/machine-operations.md
          - reference/one-machine.md
          - reference/node-events.md
  - Project:
      - changelog.md
      - security.md
      - benchmarks.md
  - For contributors:
      - contributing.md
      - architecture.md
      - adr/README.md
      - tempest.md
      - releasing.md
