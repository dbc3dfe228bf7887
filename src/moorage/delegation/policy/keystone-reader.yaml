# Keystone policy overrides that let the delegation service use a project-scoped account, which Keystone serves several
# times faster than a system-scoped one. Each rule is Keystone 30's default, plus the role `delegation_reader`.
# Merge them by hand if you have changed these rules or run another release.
"delegation_reader": "role:delegation_reader or rule:admin_required or (role:reader and system_scope:all)"
"identity:get_application_credential": "rule:delegation_reader or rule:owner"
"identity:get_domain": "rule:delegation_reader or token.domain.id:%(target.domain.id)s or token.project.domain.id:%(target.domain.id)s"
"identity:get_project": "rule:delegation_reader or (role:reader and domain_id:%(target.project.domain_id)s and not None:%(target.project.domain_id)s) or project_id:%(target.project.id)s"
"identity:get_user": "rule:delegation_reader or (role:reader and token.domain.id:%(target.user.domain_id)s) or user_id:%(target.user.id)s"
"identity:list_domain_roles": "rule:delegation_reader"
"identity:list_endpoints": "rule:delegation_reader"
"identity:list_endpoints_for_project": "rule:delegation_reader"
"identity:list_groups_for_user": "rule:delegation_reader or (role:reader and domain_id:%(target.user.domain_id)s) or user_id:%(user_id)s"
"identity:list_projects": "rule:delegation_reader or (role:reader and domain_id:%(target.domain_id)s)"
"identity:list_role_assignments": "rule:delegation_reader or (role:reader and domain_id:%(target.domain_id)s and not None:%(target.domain_id)s)"
"identity:list_role_inference_rules": "rule:delegation_reader"
"identity:list_roles": "rule:delegation_reader or (role:manager and not domain_id:None)"
"identity:list_services": "rule:delegation_reader"
