# The modules that guard data and access, by their paths under `src`.
#
#   tests       the module's nearest tests. Each mutant runs those that call its function, so keep them quick.
#   functions   the functions to mutate, if the module has other jobs too.
#   equivalent  the mutants that no test can tell from the original, with the reason. Copy each from the report.

# The gate and its comparisons
moorage/core/gate.py:
  tests: [tests/core/test_gate.py]
moorage/keystone/backend/rollout/ldap_comparison.py:
  tests: [tests/keystone/backend/rollout/test_ldap_comparison.py]
moorage/keystone/backend/rollout/provider_comparison.py:
  tests: [tests/keystone/backend/rollout/test_provider_comparison.py]
moorage/openstack/trial/run.py:
  tests: [tests/openstack/test_trial_decisions.py]

# Role ownership and protection
moorage/keystone/backend/reconcile/roles/ownership.py:
  tests: [tests/keystone/backend/reconcile/test_ownership_rules.py]
moorage/keystone/backend/reconcile/roles/protection.py:
  tests: [tests/keystone/backend/reconcile/test_protected_roles.py]

# Plan enforcement
moorage/app/state/approval.py:
  tests: [tests/keystone/state/test_enforcement.py]
moorage/app/state/writing.py:
  tests: [tests/keystone/state/test_enforcement.py]

# Offboarding
moorage/keystone/offboarding/guards.py:
  tests: [tests/keystone/offboarding/test_guards.py]
moorage/keystone/offboarding/service_accounts.py:
  tests: [tests/keystone/offboarding/test_guards.py]

# Volume repairs and size guards
moorage/cinder/audit/facts.py:
  tests: [tests/cinder/audit/test_repair_conditions.py]
moorage/cinder/audit/repairs/proof.py:
  tests: [tests/cinder/audit/test_repair_conditions.py]
moorage/cinder/audit/repairs/moves.py:
  tests: [tests/cinder/audit/test_repair_conditions.py]
moorage/cinder/audit/repairs/volumes.py:
  tests: [tests/cinder/audit/test_repair_conditions.py]
moorage/cinder/audit/repairs/images.py:
  tests: [tests/cinder/audit/test_repair_conditions.py]
moorage/cinder/scripts/size_guards.py:
  tests: [tests/cinder/test_size_guards.py]

# A grant's rules and limits
moorage/delegation/grants/rules.py:
  tests: [tests/delegation/tokens/test_grant_rules.py]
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
moorage/delegation/tokens/signing.py:
  tests: [tests/delegation/tokens/test_redemption_rules.py, tests/delegation/tokens/test_validation_rules.py]
moorage/delegation/tokens/validation.py:
  tests: [tests/delegation/tokens/test_redemption_rules.py, tests/delegation/tokens/test_validation_rules.py]
moorage/delegation/tokens/chains.py:
  tests: [tests/delegation/tokens/test_validation_rules.py]
moorage/delegation/api/facade.py:
  tests: [tests/delegation/tokens/test_facade_rules.py]
  functions: [validate_token, _receiving_service, _expiry_window]

# Validation in the filter
moorage_auth/middleware/claims.py:
  tests: [tests/delegation/integrations/test_filter_rules.py]
moorage_auth/middleware/validator.py:
  tests: [tests/delegation/integrations/test_filter_rules.py]
moorage_auth/middleware/resolver.py:
  tests: [tests/delegation/integrations/test_filter_rules.py]
moorage_auth/middleware/filter.py:
  tests: [tests/delegation/integrations/test_filter_rules.py]
  functions: [process_request, fetch_token, _validate_delegated, _describe, _check_expired, _actor_headers]

# The replicated cache
moorage/openstack/scripts/replicated_cache.py:
  tests: [tests/openstack/test_replicated_cache.py]

# Client secret rotation
moorage/pocketid/oidcclient/credentials/steps.py:
  tests: [tests/pocketid/oidcclient/test_secret_rules.py, tests/pocketid/oidcclient/test_secret_steps.py]
moorage/pocketid/oidcclient/credentials/secrets.py:
  tests: [tests/pocketid/oidcclient/test_secret_rules.py, tests/pocketid/oidcclient/test_secrets.py]
moorage/pocketid/oidcclient/credentials/rotation.py:
  tests: [tests/pocketid/oidcclient/test_rotation.py]
