"""The kinds of conflict between an export and a deployment's current configuration."""

from enum import StrEnum


class Reason(StrEnum):
    AUTH_METHODS_CHANGED = "AuthMethodsChanged"
    BACKEND_NAME_SHARED = "BackendNameShared"
    BACKEND_REMOVED = "BackendRemoved"
    BACKEND_REPLACED = "BackendReplaced"
    CALLBACK_REPLACED = "CallbackReplaced"
    CEPH_CLUSTER_DIFFERS = "CephClusterDiffers"
    DATA_POOL_INHERITED = "DataPoolInherited"
    DOMAIN_ACCESS_CHANGED = "DomainAccessChanged"
    DOMAIN_REPLACED = "DomainReplaced"
    DOMAINS_IGNORED = "DomainsIgnored"
    KEYRING_REPLACED = "KeyringReplaced"
    LIBVIRT_SECRET_SHARED = "LibvirtSecretShared"  # noqa: S105 - a name
    LOGIN_PATH_REPLACED = "LoginPathReplaced"
    LOGIN_RESTRICTION_DROPPED = "LoginRestrictionDropped"
    MAPPING_REPLACED = "MappingReplaced"
    MOUNT_PATH_IN_USE = "MountPathInUse"
    NFS_IN_CLUSTER = "NFSInCluster"
    NOT_CHECKED = "NotChecked"
    NOVA_KEYRING_MISSING = "NovaKeyringMissing"
    OIDC_REPLACED = "OIDCReplaced"
    OIDC_SETTING_CHANGED = "OIDCSettingChanged"
    REMOTE_ID_NOT_PASSED = "RemoteIDNotPassed"
    SETTING_INCOMPATIBLE = "SettingIncompatible"
    SETTING_NOT_EXPORTED = "SettingNotExported"
    USER_IDS_CHANGED = "UserIDsChanged"
