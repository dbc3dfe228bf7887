# Argo CD health checks and comparison rules for Moorage's kinds, as a patch for the ConfigMap argocd-cm:
#   kubectl patch configmap argocd-cm -n argocd --type merge --patch-file examples/argocd/health-checks.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
data:
  resource.customizations.health.keystone.openstack.c5c3.io_Keystone: &health |
    -- Degraded fails a sync that waits for the resource. So this list leaves out every reason that is normal while
    -- resources start together, such as a missing Secret or a server that does not respond yet.
    local FAULTS = {
      -- any system
      "ChangeHeldBack", "ConfigError", "ForeignObject", "InvalidStoredObject", "TooManySteps", "WriteRefused",
      "NotAdministrator",
      -- databases and Jobs
      "BootstrapFailed", "ContractFailed", "DBSyncFailed", "DowngradeNotSupported", "ExpandFailed", "MigrateFailed",
      "ImageReleaseMismatch", "UpgradePathInvalid",
      -- Keystone
      "AdminSecretInvalid", "AuthenticationFailed", "CredentialKeysInvalid", "CredentialMigrationFailed",
      "DefaultDomainRefused", "DomainAlreadyExists", "DomainDisabled", "DomainHasUsers", "FernetKeysInvalid",
      "ForeignConfiguration", "ForeignFederationObject", "KeystoneCannotUseDirectory", "OwnedByAnotherBackend",
      "RefusedByKeystone", "RemoteIDTaken", "TLSVerificationFailed",
      -- Cinder
      "BrokerLoginRefused", "CephAccessDenied", "CephAuthenticationFailed", "CephKeyHeldBack",
      "CephMonitorsUnreachable", "CephOSDsUnreachable", "CephPoolFull", "CephPoolNotFound", "ExportFull",
      "ExportNotWritable", "ImageMissingDriverDependencies", "MountRefused", "MultipleBackupBackends",
      "NFSServerUnreachable", "PodFailing",
      -- Pocket-ID
      "AdoptionBlocked", "Conflict", "DowngradeRefused", "EncryptionKeyChanged", "EncryptionKeyInvalid",
      "EncryptionKeyLost", "ForeignSecret", "InvalidSettings", "NotPermitted", "TakeoverBlocked", "TemplateInvalid",
      "UnsupportedVersion",
      -- service delegation
      "AuthMethodMismatch", "ClientConflict", "ClientNotOwned", "CredentialsRejected", "SecretInvalid", "SpecRejected",
    }

    local status = obj.status or {}
    local conditions = status.conditions or {}

    local function find(conditionType)
      for _, condition in ipairs(conditions) do
        if condition.type == conditionType then
          return condition
        end
      end
    end

    local function isFault(reason)
      for _, fault in ipairs(FAULTS) do
        if reason == fault then
          return true
        end
      end
    end

    local function findFault()
      for _, condition in ipairs(conditions) do
        local isCurrent = condition.observedGeneration == obj.metadata.generation
        if condition.status == "False" and isCurrent and isFault(condition.reason) then
          return condition
        end
      end
    end

    -- A Keystone or Cinder would otherwise stay Progressing for as long as its backend is broken.
    local function findBackendFault()
      for _, service in ipairs(status.volumeServices or {}) do
        if not service.ready and isFault(service.reason) then
          return "backend " .. service.backend .. " reports " .. service.reason
        end
      end

      local backup = status.backupTarget or {}
      if backup.health ~= nil and backup.health.verdict == "Failing" then
        return "backend " .. backup.backend .. " reports " .. backup.health.reason
      end

      return status.backendFault
    end

    local ready = find("Ready")
    if ready == nil or status.observedGeneration ~= obj.metadata.generation then
      return { status = "Progressing", message = "Waiting for Moorage to reconcile this generation" }
    end

    if ready.reason == "Paused" then
      return { status = "Suspended", message = ready.message }
    end

    if obj.metadata.deletionTimestamp ~= nil then
      return { status = "Progressing", message = ready.message }
    end

    local health = status.health or {}
    if health.verdict == "Failing" then
      return { status = "Degraded", message = health.reason .. ": " .. (health.message or "") }
    end

    -- A resource is Ready once it is configured, and Reconciling until its checks have results.
    local reconciling = find("Reconciling")
    local isReconciling = reconciling ~= nil and reconciling.status == "True"
    if ready.status == "True" and not isReconciling then
      return { status = "Healthy", message = ready.message }
    end

    local fault = findFault()
    if fault ~= nil then
      return { status = "Degraded", message = fault.reason .. ": " .. fault.message }
    end

    if status.heldChange ~= nil and status.heldChange.revision ~= nil then
      return { status = "Degraded", message = status.heldChange.message }
    end

    if ready.status == "True" then
      return { status = "Progressing", message = reconciling.message }
    end

    local backendFault = findBackendFault()
    if backendFault ~= nil then
      return { status = "Degraded", message = backendFault }
    end
    return { status = "Progressing", message = ready.message }
  resource.customizations.health.keystone.openstack.c5c3.io_KeystoneIdentityBackend: *health
  resource.customizations.health.keystone.openstack.c5c3.io_ExternalKeystone: *health
  resource.customizations.health.keystone.openstack.c5c3.io_KeystoneProject: *health
  resource.customizations.health.cinder.openstack.c5c3.io_Cinder: *health
  resource.customizations.health.cinder.openstack.c5c3.io_CinderBackend: *health
  resource.customizations.health.cinder.openstack.c5c3.io_CinderBackupBackend: *health
  resource.customizations.health.pocketid.internal_PocketIDInstance: *health
  resource.customizations.health.pocketid.internal_PocketIDUser: *health
  resource.customizations.health.pocketid.internal_PocketIDUserGroup: *health
  resource.customizations.health.pocketid.internal_PocketIDAPI: *health
  resource.customizations.health.pocketid.internal_PocketIDOIDCClient: *health
  resource.customizations.health.delegation.moorage.internal_DelegatableService: *health

  # With ServerSideApply=true, Argo CD does not expect the API server to add defaults to the items of a list, and stays
  # OutOfSync. These rules ignore only the default values, so any other value is still compared.
  resource.customizations.ignoreDifferences.keystone.openstack.c5c3.io_Keystone: |
    jqPathExpressions:
      - .spec.middleware[]?.position | select(. == "before")
  resource.customizations.ignoreDifferences.pocketid.internal_PocketIDAPI: |
    jqPathExpressions:
      - .spec.permissions[]?.cimdAccess | select(. == false)
