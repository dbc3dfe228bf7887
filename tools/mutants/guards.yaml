# The modules that guard data and access, by their paths under `src`.
#
#   tests       the module's nearest tests. Each mutant runs those that call its function, so keep them quick.
#   functions   the functions to mutate, if the module has other jobs too.
#   equivalent  the mutants that no test can tell from the original, with the reason. Copy each from the report.

# The gate and its comparisons
moorage/core/holds.py:
  tests: [tests/core/test_holds.py]
  functions: [unless_forced, objections, held_change, first_hold, untested, requested_force]
moorage/core/spent_force.py:
  tests: [tests/core/test_spent_force.py]
  equivalent:
    - reason: A revision has no slash.
      mutants:
        - "is_force_spent: forced_generation, _, revision = annotations.get(FORCED_AT, '').partition('/') -> forced_generation, _, revision = annotations.get(FORCED_AT, '').rpartition('/')"
moorage/core/gate.py:
  tests: [tests/core/test_gate.py]
moorage/keystone/backend/rollout/ldap_comparison.py:
  tests: [tests/keystone/backend/rollout/test_ldap_comparison.py]
moorage/openstack/scripts/access_change.py:
  tests: [tests/keystone/backend/rollout/test_access_change.py]
moorage/keystone/backend_settings/compare/ldap_lost_lines.py:
  tests: [tests/keystone/backend_settings/test_edit_warnings.py, tests/keystone/backend/rollout/test_ldap_removals.py,
    tests/keystone/backend_settings/test_ldap_defaults.py]
moorage/keystone/backend_settings/ldap/defaults.py:
  tests: [tests/keystone/backend_settings/test_ldap_defaults.py]
moorage/keystone/backend/rollout/ldap_detection.py:
  tests: [tests/keystone/backend_settings/test_ldap_defaults.py]
moorage/openstack/scripts/directory_sample.py:
  tests: [tests/keystone/backend/rollout/test_directory_sample.py]
  functions: [compare, _suspects, other_names]
  equivalent:
    - reason: They only save searches.
      mutants:
        - "compare: unseen = [name for name in others.people if name not in after.people] -> unseen = [name for name in others.people]"
        - "compare: if 'restored' in sought['options'] and samples.affected: -> if 'restored' in sought['options']:"
    - reason: Keystone cannot log in a name that two entries share.
      mutants:
        - "SampledDirectory.other_names: yield from self._user_values(equals(ours, name), theirs, limit=1) -> yield from self._user_values(equals(ours, name), theirs, limit=2)"
moorage/keystone/backend_settings/compare/effects.py:
  tests: [tests/keystone/backend_settings/test_effects.py, tests/keystone/backend_settings/test_edit_warnings.py]
  functions: [_covers_tree, enables_everyone, _implies, _conditions]
moorage/keystone/backend/rollout/ldap_removals.py:
  tests: [tests/keystone/backend/rollout/test_ldap_removals.py]
moorage/keystone/backend/rollout/reverts.py:
  tests: [tests/keystone/backend/rollout/test_ldap_removals.py, tests/keystone/backend_settings/test_ldap_defaults.py]
  equivalent:
    - reason: It only saves time in a reconcile without an edit.
      mutants:
        - "replaced_search: if previous and previous.spec != backend.spec and (_digest(previous.spec) != _digest(backend.spec)): -> if previous and _digest(previous.spec) != _digest(backend.spec):"
moorage/keystone/backend/rollout/provider_comparison.py:
  tests: [tests/keystone/backend/rollout/test_provider_comparison.py]
moorage/keystone/backend/rollout/remaining_access.py:
  tests: [tests/keystone/backend/rollout/test_remaining_access.py]
  equivalent:
    - reason: The test only narrows a type for mypy. Without a hold, no removal waits.
      mutants:
        - "remaining_access: if held is None or not fields: -> if not fields:"
moorage/keystone/backend/reconcile/ldap/lookups.py:
  tests: [tests/keystone/backend/reconcile/test_group_members.py]
  functions: [_look_up_members]
moorage/app/wait/obstacles.py:
  tests: [tests/cli/test_wait_holds.py]
  functions: [_names_other_provider]
moorage/keystone/backend_settings/mappings/omissions.py:
  tests: [tests/keystone/backend/rollout/test_lost_lines.py]
moorage/keystone/mapping/dangers.py:
  tests: [tests/keystone/backend_settings/test_open_claims.py, tests/keystone/audit/test_checks.py]
moorage/keystone/backend_settings/mappings/open_claims.py:
  tests: [tests/keystone/backend_settings/test_open_claims.py]
moorage/keystone/backend_settings/mappings/schema_version.py:
  tests: [tests/keystone/backend_settings/test_schema_version.py]
moorage/keystone/backend/reconcile/federation/retention.py:
  tests: [tests/keystone/backend/reconcile/test_retention.py]
moorage/keystone/backend/reconcile/federation/apply_retention.py:
  tests: [tests/keystone/backend/reconcile/test_retention.py, tests/keystone/state/test_deployed.py]
moorage/keystone/backend/reconcile/federation/lock_users.py:
  tests: [tests/keystone/backend/reconcile/test_retention.py]
  functions: [_own_users, find_leavers, withdraw, restore]
moorage/keystone/service/in_effect/lost_federation.py:
  tests: [tests/keystone/service/test_lost_federation.py]
moorage/keystone/service/config/federation_edits.py:
  tests: [tests/keystone/service/test_lost_federation.py]
moorage/app/state/project_history.py:
  tests: [tests/keystone/project/test_restored_database.py]
moorage/keystone/backend_settings/compare/lost_lines.py:
  tests: [tests/keystone/backend/rollout/test_lost_lines.py]
moorage/keystone/backend_settings/compare/lost_qualifiers.py:
  tests: [tests/keystone/backend/rollout/test_lost_qualifiers.py]
moorage/keystone/backend/rollout/removals.py:
  tests: [tests/keystone/backend/rollout/test_removals.py, tests/keystone/backend_settings/test_bearer.py, tests/keystone/backend/rollout/test_lost_lines.py]
  equivalent:
    - reason: A candidate that only removes access starts from rules, and has rules. The default only satisfies mypy.
      mutants:
        - "_claims: return {remote.type for rule in backend.spec.mappings or () for remote in rule.remote} -> return {remote.type for rule in backend.spec.mappings for remote in rule.remote}"
moorage/keystone/backend_settings/mappings/intersection.py:
  tests: [tests/keystone/backend/rollout/test_removals.py]
  equivalent:
    - reason: Every caller has rules. The default only satisfies mypy.
      mutants:
        - "expected_values: return {(item.type, value) for rule in rules or () for item in rule.remote for value in item.any_one_of or ()} -> return {(item.type, value) for rule in rules for item in rule.remote for value in item.any_one_of or ()}"
moorage/keystone/roles/assignments.py:
  tests: [tests/keystone/backend/rollout/test_removals.py]
  functions: [narrowed_groups, _without, differences]
  equivalent:
    - reason: A revoked role belongs to an accepted group, and an assignment always has three names.
      mutants:
        - "narrowed_groups: return tuple((_without(group, revoked, accepted.domain.name) for group in accepted.groups or ())) -> return tuple((_without(group, revoked, accepted.domain.name) for group in accepted.groups))"
        - "differences: return sum((old != new for old, new in zip(one, other, strict=True))) -> return sum((old != new for old, new in zip(one, other, strict=False)))"
moorage/keystone/backend_settings/oidc/bearer.py:
  tests: [tests/keystone/backend_settings/test_bearer.py]
  functions: [_check_age, partial_logins]
moorage/keystone/backend_settings/federation/user_ids.py:
  tests: [tests/keystone/backend_settings/test_user_ids.py]
  equivalent:
    - reason: Both lists have one entry for each rule.
      mutants:
        - "_unchecked_claims: for rule, claims in zip(rules, of_rules, strict=True): -> for rule, claims in zip(rules, of_rules, strict=False):"
        - "with_id_conditions: return [{**rule, 'remote': [*rule['remote'], *({'type': claim, 'not_any_of': ['']} for claim in claims)]} for rule, claims in zip(rules, _unchecked_claims(spec), strict=True)] -> return [{**rule, 'remote': [*rule['remote'], *({'type': claim, 'not_any_of': ['']} for claim in claims)]} for rule, claims in zip(rules, _unchecked_claims(spec), strict=False)]"
moorage/keystone/backend_settings/compare/provider_defaults.py:
  tests: [tests/keystone/backend/rollout/test_provider_defaults.py]
moorage/keystone/backend/reconcile/federation/report.py:
  tests: [tests/keystone/backend/rollout/test_removals.py]
  functions: [_awaits_removals]
moorage/openstack/trial/run.py:
  tests: [tests/openstack/test_trial_decisions.py]
  equivalent:
    - reason: The test only narrows a type for mypy. Without a Job, there are no results.
      mutants:
        - "Run.refused_at: if self.job is None or results is None or results.declared is not Outcome.CREDENTIAL_REFUSED: -> if results is None or results.declared is not Outcome.CREDENTIAL_REFUSED:"

# Role ownership and protection
moorage/keystone/backend/reconcile/roles/ownership.py:
  tests: [tests/keystone/backend/reconcile/test_ownership_rules.py]
moorage/keystone/roles/last_administrator.py:
  tests: [tests/keystone/backend/reconcile/test_protected_roles.py, tests/keystone/test_successors.py,
    tests/keystone/backend/reconcile/test_essential_users.py, tests/keystone/backend/reconcile/test_retention.py]
moorage/keystone/backend/reconcile/roles/typos.py:
  tests: [tests/keystone/backend/reconcile/test_directory_roles.py]
  functions: [_closest]
moorage/keystone/backend/reconcile/federation/group_gate.py:
  tests: [tests/keystone/backend/reconcile/test_group_gate.py]
moorage/openstack/identity/judging.py:
  tests: [tests/openstack/identity/test_judging.py, tests/openstack/identity/test_identity.py, tests/openstack/identity/test_paging.py]
moorage/kube/discovery.py:
  tests: [tests/kube/test_client.py]
moorage/openstack/identity/administrators.py:
  tests: [tests/keystone/offboarding/test_guards.py, tests/keystone/test_successors.py]

# Terms and late requests
moorage/runtime/late_requests.py:
  tests: [tests/runtime/test_late_requests.py]
  equivalent:
    - reason: It only frees the memory of a finished task.
      mutants:
        - "LateRequests.expect: task.add_done_callback(self._tasks.discard) -> pass"
moorage/runtime/operator.py:
  tests: [tests/runtime/test_takeover.py]
  functions: [_relist]
  equivalent:
    - reason: There is one result for each reflector.
      mutants:
        - "Operator._relist: failed = [rt.group_resource for rt, worked in zip(self._reflectors, results, strict=True) if not worked] -> failed = [rt.group_resource for rt, worked in zip(self._reflectors, results, strict=False) if not worked]"
moorage/runtime/reflector.py:
  tests: [tests/runtime/test_takeover.py]
  functions: [relist, _clear, _resolve]
moorage/runtime/lease.py:
  tests: [tests/runtime/test_late_requests.py, tests/runtime/test_lease.py]
  functions: [leading, check, left, acquire, hold, release, _vacate, attempt, _claim, _is_old]
  equivalent:
    - reason: A lost claim has just ended the leadership.
      mutants:
        - "Election.attempt: return won and self.leading -> return self.leading"
moorage/http/client.py:
  tests: [tests/runtime/test_late_requests.py]
  functions: [_attempt]
moorage/pocketid/user/decide.py:
  tests: [tests/pocketid/lifecycle/test_retained_user.py]
  functions: [record_return, user_was_read, _editable_user, mark_retained_user, remove_access]
moorage/pocketid/usergroup/decide.py:
  tests: [tests/pocketid/lifecycle/test_release.py]
  functions: [remove_added_members, remove_added_claims]
moorage/pocketid/api/decide.py:
  tests: [tests/pocketid/lifecycle/test_release.py, tests/pocketid/lifecycle/test_api_settings.py]
  functions: [resource_is_not_reserved, remove_added_cimd_access, remove_added_exchange_client, remove_added_permissions]
moorage/pocketid/user/retention.py:
  tests: [tests/pocketid/lifecycle/test_retained_user.py]
moorage/pocketid/user/authorization.py:
  tests: [tests/pocketid/lifecycle/test_user_restrictions.py, tests/pocketid/lifecycle/test_user_adoption.py,
    tests/pocketid/lifecycle/test_retained_user.py]
  functions: [is_namesake]
moorage/pocketid/oidcclient/registration/kept_restrictions.py:
  tests: [tests/pocketid/oidcclient/test_restrictions.py, tests/pocketid/oidcclient/test_takeover.py,
    tests/pocketid/oidcclient/test_version_3.py]
moorage/pocketid/migrations.py:
  tests: [tests/pocketid/test_selection.py, tests/pocketid/test_namespaces.py,
    tests/pocketid/oidcclient/test_empty_group_list.py]
moorage/pocketid/tenancy/namespaces.py:
  tests: [tests/pocketid/test_selection.py, tests/pocketid/test_namespaces.py]
  functions: [admits]
moorage/pocketid/instance/workload/holds.py:
  tests: [tests/pocketid/instance/test_holds.py, tests/pocketid/instance/test_harmful_edits.py]
moorage/pocketid/instance/workload/upgrades.py:
  tests: [tests/pocketid/instance/test_image_choice.py, tests/pocketid/instance/test_default_image.py, tests/pocketid/instance/test_crossing.py]
moorage/pocketid/instance/workload/crossing.py:
  tests: [tests/pocketid/instance/test_crossing.py]
moorage/pocketid/instance/workload/decide.py:
  tests: [tests/pocketid/instance/test_first_user.py]
  functions: [route_awaits_first_user]

# SQL accounts
moorage/openstack/database/sql_account.py:
  tests: [tests/openstack/test_account_choice.py]
  functions: [own_name, _is_current, _declared_password]

# Plan enforcement
moorage/app/state/approval.py:
  tests: [tests/keystone/state/test_enforcement.py]
moorage/app/state/writing.py:
  tests: [tests/keystone/state/test_enforcement.py]

# Offboarding
moorage/keystone/offboarding/guards.py:
  tests: [tests/keystone/offboarding/test_guards.py, tests/keystone/test_successors.py]
  equivalent:
    - reason: The caller treats None like False.
      mutants:
        - "_has_successor: break -> return"
    - reason: It changes only the wording of a message.
      mutants:
        - "_candidates: for assignment in reader.items('administrators', '/role_assignments', {'role.id': role_id}): -> for assignment in reader.items('XXadministratorsXX', '/role_assignments', {'role.id': role_id}):"
moorage/keystone/offboarding/service_accounts.py:
  tests: [tests/keystone/offboarding/test_guards.py]

# Volume repairs and size guards
moorage/cinder/audit/facts.py:
  tests: [tests/cinder/audit/test_repair_conditions.py]
moorage/cinder/audit/repairs/proof.py:
  tests: [tests/cinder/audit/test_repair_conditions.py]
  equivalent:
    - reason: It changes only the wording of a message.
      mutants:
        - "name_images: return join_limited([image.place for image in images], 3) -> return join_limited([image.place for image in images], 4)"
moorage/cinder/audit/repairs/moves.py:
  tests: [tests/cinder/audit/test_repair_conditions.py]
moorage/cinder/audit/repairs/volumes.py:
  tests: [tests/cinder/audit/test_repair_conditions.py]
moorage/cinder/audit/repairs/images.py:
  tests: [tests/cinder/audit/test_repair_conditions.py]
moorage/cinder/scripts/monitors/stored_data.py:
  tests: [tests/cinder/test_stored_data.py]
  functions: [keeps_data, survey_pool, survey_export, _image_names]
moorage/cinder/scripts/commands/check_storage.py:
  tests: [tests/cinder/test_stored_data.py, tests/cinder/test_scripts.py]
  functions: [stranding, main]
moorage/openstack/config/lost_lines.py:
  tests: [tests/openstack/test_lost_lines.py]
  functions: [_lost_options, _lost_rules, _has_effect]
moorage/cinder/scripts/patches/ceph_backups.py:
  tests: [tests/cinder/test_ceph_backups.py]
moorage/cinder/scripts/patches/nfs_backups.py:
  tests: [tests/cinder/test_nfs_backups.py]
moorage/cinder/scripts/patches/restore_checks.py:
  tests: [tests/cinder/test_restore_checks.py]
moorage/cinder/scripts/patches/size_guards.py:
  tests: [tests/cinder/test_size_guards.py]
  equivalent:
    - reason: Resizing an image to its own size changes nothing.
      mutants:
        - "ensure_room: if is_rbd(handle) and size_of(handle) < size: -> if is_rbd(handle) and size_of(handle) <= size:"
        - "grow_only: if size >= stored: -> if size > stored:"

# SPIFFE IDs and assertions
moorage/delegation/spiffe/ids.py:
  tests: [tests/delegation/spiffe/test_ids.py]
moorage/delegation/spiffe/assertions.py:
  tests: [tests/delegation/spiffe/test_assertions.py]
  equivalent:
    - reason: Without a key, joserfc raises MissingKeyError, which becomes the same refusal.
      mutants:
        - "verify_signature: if key is None: -> if key is None and False:"
moorage/delegation/spiffe/tls.py:
  tests: [tests/delegation/spiffe/test_tls.py]
  functions: [peer_id, _parse_peer, _new_context]
  equivalent:
    - reason: Both forms are None exactly if the client sent no certificate.
      mutants:
        - "ServerTls.peer_id: if ssl_object.getpeercert(binary_form=True) is None: -> if ssl_object.getpeercert(binary_form=False) is None:"
    - reason: A new context has only VERIFY_X509_TRUSTED_FIRST, which OpenSSL applies in any case.
      mutants:
        - "ServerTls._new_context: context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN -> context.verify_flags = ssl.VERIFY_X509_PARTIAL_CHAIN"
moorage/delegation/spiffe/bundles.py:
  tests: [tests/delegation/spiffe/test_tls.py, tests/delegation/spiffe/test_bundles.py]
  functions: [svid_id, check]

# Authentication of clients and workloads
moorage/delegation/clients/authentication.py:
  tests: [tests/delegation/tokens/test_authentication_rules.py]
  equivalent:
    - reason: The name only keeps this rate limit apart from the others, and so does any other unused name.
      mutants:
        - "authenticate_svid: bucket = ('unregistered', spiffe_id) -> bucket = ('XXunregisteredXX', spiffe_id)"
        - "use_assertion: ctx.limiter.charge(('replay', assertion.spiffe_id), ctx.default_limit) -> ctx.limiter.charge(('XXreplayXX', assertion.spiffe_id), ctx.default_limit)"
    - reason: The test only narrows a type for mypy. A registered peer has a client.
      mutants:
        - "caller_from_svid: return Caller(AuthType.SVID, client_id=client.client_id if client and registered else '', spiffe_id=str(spiffe_id), is_resolver=any((matches(pattern, spiffe_id) for pattern in resolvers))) -> return Caller(AuthType.SVID, client_id=client.client_id if registered else '', spiffe_id=str(spiffe_id), is_resolver=any((matches(pattern, spiffe_id) for pattern in resolvers)))"
moorage/delegation/workloads/tokens.py:
  tests: [tests/delegation/workloads/test_token_rules.py]
moorage/delegation/workloads/keys.py:
  tests: [tests/delegation/workloads/test_key_rules.py]
  equivalent:
    - reason: joserfc replaces `kty` with the type of the key's class.
      mutants:
        - "_load_rsa: return RSAKey.import_key({'kty': 'RSA', 'n': key.n, 'e': key.e}) -> return RSAKey.import_key({'kty': 'XXRSAXX', 'n': key.n, 'e': key.e})"
        - "_load_ec: return ECKey.import_key({'kty': 'EC', 'crv': key.crv, 'x': key.x, 'y': key.y}) -> return ECKey.import_key({'kty': 'XXECXX', 'crv': key.crv, 'x': key.x, 'y': key.y})"
moorage/delegation/workloads/login.py:
  tests: [tests/delegation/workloads/test_login.py, tests/delegation/workloads/test_issuers.py]
  functions: [log_in, _accepting_grants, _accepting_without_issuer, _accepts, _verified_shared_issuer, _check_validity]
  equivalent:
    - reason: The test only narrows a type for mypy. Without `[spiffe]`, there are no bundles and no subject is an SVID's.
      mutants:
        - "_verified_shared_issuer: if ctx.bundles and is_svid_subject(token.subject, ctx.config): -> if is_svid_subject(token.subject, ctx.config):"
        - "_check_validity: if ctx.bundles and is_svid_subject(token.subject, ctx.config): -> if is_svid_subject(token.subject, ctx.config):"

# Reading a backup
moorage/app/backup/restored_copy.py:
  tests: [tests/cli/test_restored_copy.py::test_only_a_self_contained_keystone_and_its_backends_keep_running]
  functions: [reaching_outside, _is_self_contained_keystone, _keystone_of]
moorage/app/diagnostics/namespaces.py:
  tests: [tests/cli/test_installation.py]
  functions: [_is_prunable, _is_kept_by_argo, _is_kept_by_flux]
moorage/runtime/clusters/registration.py:
  tests: [tests/runtime/test_clusters.py]
  functions: [kubeconfig_for, lacks_namespaces, _is_registration, _check_namespace]
moorage/app/backup/archive.py:
  tests: [tests/cli/test_backup_archive.py]
  functions: [read, _read_entries, _check_header, _problem, _describe]
moorage/delegation/store/archive.py:
  tests: [tests/delegation/store/test_archive.py]
  functions: [read_archive, _check_header, _checksum, entries]

# A grant's rules and limits
moorage/delegation/grants/rules.py:
  tests: [tests/delegation/tokens/test_grant_rules.py]
moorage/delegation/workloads/rules.py:
  tests: [tests/delegation/workloads/test_issuers.py]
  functions: [accepts_any_ref]
moorage/delegation/audit/retention_period.py:
  tests: [tests/delegation/audit/test_retention.py]
  equivalent:
    - reason: It only saves writing the same value again.
      mutants:
        - "record_written_period: if options.is_written('audit_retention_days') and days != _recorded(options.audit_directory): -> if options.is_written('audit_retention_days'):"
moorage/delegation/tokens/rotation.py:
  tests: [tests/delegation/tokens/test_rotation_rules.py]
  functions: [withdraws]
moorage/delegation/migrations.py:
  tests: [tests/delegation/test_migrations.py]
moorage/delegation/controller/holds.py:
  tests: [tests/delegation/controller/test_defaults.py]
  equivalent:
    - reason: The length of a revision does not matter.
      mutants:
        - "_revision: return f'{metadata.generation}-{json_digest(metadata.uid)[:8]}' -> return f'{metadata.generation}-{json_digest(metadata.uid)[:9]}'"
moorage/delegation/controller/deletion.py:
  tests: [tests/delegation/controller/test_defaults.py]
moorage/delegation/controller/decide.py:
  tests: [tests/delegation/controller/test_defaults.py]
  functions: [_finalize, _is_inherited]
  equivalent:
    - reason: A missing client is not owned. The check is for the type checker.
      mutants:
        - "_finalize: if client is None or not state.owned or client.description in (retained_marker(service), disabled_marker(service)): -> if not state.owned or client.description in (retained_marker(service), disabled_marker(service)):"
moorage/delegation/grants/limits.py:
  tests: [tests/delegation/tokens/test_redemption_rules.py]
moorage/delegation/grants/inheritance.py:
  tests: [tests/delegation/tokens/test_redemption_rules.py]
moorage/delegation/roles.py:
  tests: [tests/delegation/tokens/test_grant_rules.py]
moorage/delegation/tokens/audience.py:
  tests: [tests/delegation/tokens/test_grant_rules.py]

# Redemption, and validation in the facade
moorage/delegation/tokens/redemption.py:
  tests: [tests/delegation/tokens/test_redemption_rules.py, tests/delegation/tokens/test_validation_rules.py]
  equivalent:
    - reason: The shortcut only saves reading the catalog.
      mutants:
        - "resolve_audience: if not requested: -> if not requested and False:"
moorage/delegation/tokens/signing.py:
  tests: [tests/delegation/tokens/test_redemption_rules.py, tests/delegation/tokens/test_validation_rules.py]
  equivalent:
    - reason: The token is refused either way, and only the wording of the reason changes.
      mutants:
        - "verify: if keyring is None: -> if keyring is None and False:"
        - "verify: raise InvalidToken('revoked') -> raise InvalidToken('XXrevokedXX')"
moorage/delegation/tokens/validation.py:
  tests: [tests/delegation/tokens/test_redemption_rules.py, tests/delegation/tokens/test_validation_rules.py]
  equivalent:
    - reason: The test only narrows a type for mypy. Only a client can exchange a token.
      mutants:
        - "validate: elif client is None or time.time() >= delegation.auth_time + (client.policy.max_operation_lifetime or 0): -> elif time.time() >= delegation.auth_time + (client.policy.max_operation_lifetime or 0):"
moorage/delegation/tokens/chains.py:
  tests: [tests/delegation/tokens/test_validation_rules.py]
  equivalent:
    - reason: The test only narrows a type for mypy. Enabled access has both.
      mutants:
        - "chain_access: owners = [item.domain_id for item in (access.user, access.project) if item] -> owners = [item.domain_id for item in (access.user, access.project)]"
    - reason: The record is only purged later, when no token needs it any more.
      mutants:
        - "_is_revoked: transaction.put(key, keep_until=time.time() + 2 * MAX_TOKEN_LIFETIME) -> transaction.put(key, keep_until=time.time() + 3 * MAX_TOKEN_LIFETIME)"
moorage/delegation/api/facade.py:
  tests: [tests/delegation/tokens/test_facade_rules.py]
  functions: [validate_token, _receiving_service, _expiry_window]
  equivalent:
    - reason: It changes only the wording of a message.
      mutants:
        - "validate_token: raise not_found('token') -> raise not_found('XXtokenXX')"
        - "validate_token: raise not_found('token') from None -> raise not_found('XXtokenXX') from None"

# A delegation node that is cut off, or whose clock is wrong
moorage/delegation/clock.py:
  tests: [tests/delegation/test_wrong_clock.py]
  functions: [record, leads, check, is_confirmed, earliest, latest, _is_tolerable]
moorage/delegation/identity/keystone.py:
  tests: [tests/delegation/test_wrong_clock.py]
  functions: [check_clock, recheck_clock]
moorage/delegation/store/etcd.py:
  tests: [tests/delegation/store/test_cut_off.py]
  functions: [_call]
  equivalent:
    - reason: Waiting for a finished probe returns at once.
      mutants:
        - "EtcdStore._call: if self._probe and (not self._probe.done()): -> if self._probe:"
    - reason: It changes only the wording of a log entry.
      mutants:
        - "EtcdStore._call: raise Unavailable('the store', self._outage or 'no member has responded yet') -> raise Unavailable('the store', self._outage)"
moorage/delegation/peers.py:
  tests: [tests/delegation/store/test_cut_off.py]
moorage/delegation/api/health.py:
  tests: [tests/delegation/store/test_cut_off.py]
  functions: [_compare_with_peers]
moorage/delegation/clients/operations.py:
  tests: [tests/delegation/store/test_late_writes.py]
  functions: [_change]
moorage/delegation/grants/operations.py:
  tests: [tests/delegation/store/test_late_writes.py]
  functions: [_may_fence]
moorage_auth/transport.py:
  tests: [tests/delegation/integrations/test_failover.py, tests/delegation/integrations/test_plugins.py, tests/delegation/integrations/test_grant_client.py]
  functions: [_is_own_error, is_node_failure, fail_over]
moorage_auth/osc/responses.py:
  tests: [tests/delegation/api/test_bulk_revocation.py]
  functions: [absent_at_delegation]
moorage_auth/plugins/credentials.py:
  tests: [tests/delegation/integrations/test_failover.py]
  functions: [send]

# Validation in the filter
moorage_auth/middleware/claims.py:
  tests: [tests/delegation/integrations/test_filter_rules.py]
moorage_auth/middleware/validator.py:
  tests: [tests/delegation/integrations/test_filter_rules.py]
moorage_auth/middleware/changes.py:
  tests: [tests/delegation/integrations/test_filter_revocation.py]
  functions: [add, last_version, _subjects]
  equivalent:
    - reason: Versions are only compared.
      mutants:
        - "Changes.add: self.version += 1 -> self.version += 2"
moorage_auth/middleware/live_checks.py:
  tests: [tests/delegation/integrations/test_filter_revocation.py, tests/delegation/integrations/test_filter_rules.py]
  functions: [describe, describe_expired, _last, _last_check, _check, _body, _authority]
moorage_auth/middleware/filter.py:
  tests: [tests/delegation/integrations/test_filter_rules.py]
  functions: [process_request, fetch_token, _validate_delegated, _describe_expired, _actor_headers]
  equivalent:
    - reason: With a response, the API is not called, so nobody sees the headers.
      mutants:
        - "DelegationAuthProtocol.process_request: if response is None and delegation and request.user_token_valid: -> if delegation and request.user_token_valid:"

# The replicated cache
moorage/openstack/scripts/replicated_cache.py:
  tests: [tests/openstack/test_replicated_cache.py, tests/openstack/test_cache_connections.py]
  equivalent:
    - reason: The servers that have failed come last, so the others would be skipped too.
      mutants:
        - "ReplicatedBackend.get: continue -> break"
    - reason: Any value but zero turns the option on.
      mutants:
        - "ResettingSockets.socket: created.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0)) -> created.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 2, 0))"

# The ownership of a project, and the roles that must end
moorage/keystone/project/ownership.py:
  tests: [tests/keystone/project/test_claims.py]
moorage/keystone/project/markers.py:
  tests: [tests/keystone/project/test_claims.py]
  functions: [marker_of, _values, marked_tags, owner_tag_of]
moorage/keystone/project/members.py:
  tests: [tests/keystone/project/test_members.py]

# Single users, end dates, and the roles that no file gives
moorage/keystone/roles/expiry.py:
  tests: [tests/keystone/test_expiry_rules.py]
  functions: [expiries_of, _edited, written_time]

# The deletion of a project
moorage/keystone/project/decide_deletion.py:
  tests: [tests/keystone/project/test_deletion_rules.py]
  equivalent:
    - reason: They only change when the next attempt is made.
      mutants:
        - "_without_keystone: return Waiting(DELETING, f'waiting for Keystone: {fault.message}', after=POLL / 2) -> return Waiting(DELETING, f'waiting for Keystone: {fault.message}', after=POLL * 2)"
        - "_without_keystone: return Waiting(DELETING, f'waiting for Keystone: {fault.message}', after=POLL / 2) -> return Waiting(DELETING, f'waiting for Keystone: {fault.message}', after=POLL / 3)"
        - "deletion_step: return Waiting(DELETING, \"the project's contents are about to be checked\", after=0.0) -> return Waiting(DELETING, \"the project's contents are about to be checked\", after=1.0)"
moorage/keystone/project/retention.py:
  tests: [tests/keystone/project/test_deletion_rules.py]
  equivalent:
    - reason: It only changes how many names a message lists.
      mutants:
        - "why_children_block: return f'{state.label} cannot be disabled while it has the enabled child projects {join_limited(state.enabled_children, 3)}. Disable those first' -> return f'{state.label} cannot be disabled while it has the enabled child projects {join_limited(state.enabled_children, 4)}. Disable those first'"
moorage/keystone/project/holds.py:
  tests: [tests/keystone/project/test_deletion_rules.py, tests/keystone/project/test_removals.py]
  equivalent:
    - reason: It only changes how many names a message lists.
      mutants:
        - "service_cannot_be_inspected: why = f'{state.label} is disabled, and may have data in {join_limited(state.contents.uninspected, 4)}. {KEEP_IT}' -> why = f'{state.label} is disabled, and may have data in {join_limited(state.contents.uninspected, 5)}. {KEEP_IT}'"
        - "backend_declares_removed_role: lines = join_limited([f'{item.role} in {item.line}' for item in remaining], 3) -> lines = join_limited([f'{item.role} in {item.line}' for item in remaining], 4)"

# Client secret rotation
moorage/pocketid/oidcclient/credentials/steps.py:
  tests: [tests/pocketid/oidcclient/test_secret_rules.py, tests/pocketid/oidcclient/test_secret_steps.py]
  equivalent:
    - reason: A function returns None by default.
      mutants:
        - "step: case Mode.NONE: return None -> "
moorage/pocketid/oidcclient/credentials/secrets.py:
  tests: [tests/pocketid/oidcclient/test_secret_rules.py, tests/pocketid/oidcclient/test_secrets.py]
  equivalent:
    - reason: Two secrets have no middle copy, just like one.
      mutants:
        - "_redundant: last = next((index for index, row in enumerate(living) if row.id == in_use_id), 0) -> last = next((index for index, row in enumerate(living) if row.id == in_use_id), 1)"
    - reason: It only adds the secret in use, which the caller keeps anyway.
      mutants:
        - "_redundant: recorded = living[:last + 1] -> recorded = living[:last + 2]"
moorage/pocketid/oidcclient/credentials/retirement.py:
  tests: [tests/pocketid/oidcclient/test_secret_rules.py, tests/pocketid/oidcclient/test_secrets.py]
moorage/pocketid/oidcclient/credentials/rotation_schedule.py:
  tests: [tests/pocketid/oidcclient/test_rotation.py]

# Whether a project is empty, and which limits it keeps
moorage/openstack/identity/catalog.py:
  tests: [tests/openstack/test_catalog.py]
  functions: [build_catalog, _chosen, _current_url, _is_enabled, _region_of, in_use, types_with_disabled_region]
moorage/keystone/project/services/decide_contents.py:
  tests: [tests/keystone/project/test_content_rules.py]
moorage/keystone/project/services/decide.py:
  tests: [tests/keystone/project/test_quota_rules.py]
  functions: [removed_keys, _size, _kept, _targets, _nearest_possible, quota_step, managed_keys, managed_types]
