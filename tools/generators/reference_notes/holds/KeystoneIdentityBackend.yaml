# The manual's row for each check in src/moorage/keystone/backend/holds.py.

unreadable_option:
  cause: [UnreadableOption]
  edit: >-
    `extraOptions` has a value that Keystone cannot read, and it was stored while the admission webhook was down.
  why: >-
    Keystone would fail to load the backend.
  proceed: >-
    Correct the value. You cannot force it.
new_ids_or_lost_lines:
  cause: [UnsafeEdit]
  edit: >-
    The edit [gives users new IDs](risky-edits.md#new-ids), or [loses a line](risky-edits.md#lost-lines) that restricts
    access.
  why: >-
    Users would lose their role assignments, or more users would get access.
  proceed: >-
    Revert the edit, write the default that you want, or force it. The settings are tested only after the force.
unusable_settings:
  cause: [UnusableSettings]
  edit: >-
    The backend conflicts with another, as in `sessionType` or LDAP certificate verification. Or a Secret or the
    provider's metadata is missing or invalid.
  why: >-
    Moorage cannot build the configuration files.
  proceed: >-
    Correct the field or the Secret. You cannot force it.
provider_rejects:
  cause: [ProviderRejects, TestInconclusive]
  edit: >-
    The identity provider rejects the new OIDC or SAML settings, or gives no clear response to [their
    test](provider-probes.md).
  why: >-
    Nobody could log in through the backend.
  proceed: >-
    Correct the settings. If Keystone's pods can reach a new address but the operator cannot, force the edit.
directory_rejects:
  cause: [DirectoryRejects]
  edit: >-
    The new LDAP settings fail [their test](ldap-tests.md), or an omitted setting changes who can log in.
  why: >-
    Users would be locked out, or others let in.
  proceed: >-
    Correct the settings, write the omitted setting's default, or force the edit.
first_bind_refused:
  cause: [FirstBindRefused]
  edit: >-
    The directory refuses the bind account of a new backend.
  why: >-
    Keystone would repeat the bind at every login, and soon lock the account.
  proceed: >-
    Correct the account or its Secret.
adoption_differs:
  cause: [AdoptionDiffers]
  edit: >-
    The backend takes over a domain, configuration or identity provider that has other settings.
  why: >-
    Users could get new IDs, lose their access, or get the accounts of earlier users.
  proceed: >-
    Declare the settings in use, or force the adoption.
temporary_domain_fails:
  cause: [TrialFailed]
  edit: >-
    With `domainConfig: API`, the existing Keystone cannot use the new LDAP settings in [a temporary
    domain](ldap-tests.md).
  why: >-
    Users would be locked out, or others let in.
  proceed: >-
    Correct the settings, or force the edit.
flag_disables_essential_accounts:
  cause: [ExcludesAccounts]
  edit: >-
    The directory's [flag for disabled accounts](ldap.md#disabled-accounts) marks a service account or the last
    administrator.
  why: >-
    Reading that flag would lock them out, so every user still counts as enabled.
  proceed: >-
    Enable or replace those accounts, write the options that the message shows, or force it.
removal_fails_its_test:
  cause: [RemovalRejected]
  edit: >-
    The part of a held LDAP edit that only [removes access](#removals-of-access) fails its own test.
  why: >-
    It would exclude everyone, or hide a declared group.
  proceed: >-
    Correct it. Moorage tests it again after the next edit, or after `moorage reconcile`.
rule_names_missing_object:
  cause: [MappingRejected, TestInconclusive]
  edit: >-
    An edited mapping rule [names an object](providers.md#names-that-do-not-exist) that does not exist, or that cannot
    be looked up.
  why: >-
    The rule's users could not log in. The previous rule stays, and so does its access.
  proceed: >-
    Correct the name, create the object, or force the edit.
roles_move_to_unmapped_group:
  cause: [SuspectedTypo]
  edit: >-
    `groups` moves the roles of a group that a rule names, such as `ops`, to a new group that no rule names, such as
    `opps`.
  why: >-
    The members of `ops` would lose those roles. They keep them, and `opps` is not created.
  proceed: >-
    To rename a group, change the rule and `groups` in the same edit. Or force it.
schema_removes_roles:
  cause: [RemovesAssignments]
  edit: >-
    `mappingSchemaVersion` becomes 3.0 while users have direct project roles that no rule grants.
  why: >-
    Each user's next login would remove those roles.
  proceed: >-
    Move them to groups, remove them, or force the edit.
role_replaced_by_typo:
  cause: [SuspectedTypo]
  edit: >-
    A role's entry in `groups` is replaced by one whose project, role or group does not exist, such as `wbe` for `web`.
  why: >-
    The group would be left with nothing, so **the old access remains.** If the lookup itself fails, the old role is
    revoked.
  proceed: >-
    Correct or remove the new entry, or force the edit.
ownership_revokes_roles:
  cause: [RevokesRoles]
  edit: >-
    A new [`roleOwnership: All`](ldap.md#own-all-roles) would revoke roles that others assigned.
  why: >-
    Their groups would lose access that no manifest has ever shown.
  proceed: >-
    Declare those roles, revoke them, or force the edit.
