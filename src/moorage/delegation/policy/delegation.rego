# Default rules of the Moorage delegation service. Input: {action, credentials, target}.
package moorage.delegation

import input.credentials
import input.target

default allow := false

roles := {lower(name) | some name in credentials.roles}

has_role(names) if count(roles & names) > 0

system_admin if {
	credentials.system == "all"
	has_role({"admin"})
}

system_reader if {
	credentials.system == "all"
	has_role({"admin", "reader"})
}

domain_admin if {
	has_role({"admin", "manager"})
	some field in ["domain_id", "project_domain_id"]
	credentials.domain_id == target[field]
}

project_admin if {
	has_role({"admin", "manager"})
	credentials.project_id == target.project_id
}

grantor if credentials.user_id == target.grantor_user_id

grantee if credentials.user_id == target.grantee_user_id

grantee if {
	credentials.auth_type == "svid"
	credentials.actor.client_id == target.grantee_client_id
}

party if grantor

party if grantee

party if project_admin

party if domain_admin

workload_peer if {
	has_role({"member"})
	credentials.project_id == target.project_id
	target.grantee_type == "workload"
}

within_boundary if credentials.is_delegated == false

within_boundary if credentials.delegated_project_id == target.project_id

permitted contains "delegatable_service:list"

permitted contains "service_grant:create" if grantor

permitted contains "service_grant:show" if credentials.is_resolver

permitted contains "workload_grant:create" if has_role({"member"})

permitted contains "project:read" if has_role({"admin"})

permitted contains "token:validate" if has_role({"service", "admin"})

permitted contains "token:validate" if credentials.user_id == target.user_id

permitted contains action if {
	party
	some action in ["service_grant:list", "service_grant:show", "service_grant:delete"]
}

permitted contains action if {
	workload_peer
	some action in ["service_grant:list", "service_grant:show"]
}

permitted contains action if {
	domain_admin
	some action in ["oauth2_client:list", "oauth2_client:show"]
}

permitted contains action if {
	system_reader
	some action in ["service_grant:list", "service_grant:show", "oauth2_client:list", "oauth2_client:show", "token:validate"]
}

permitted contains action if {
	system_admin
	some action in [
		"service_grant:delete", "oauth2_client:create", "oauth2_client:update", "oauth2_client:delete",
		"signing_key:ensure", "signing_key:rotate",
	]
}

crosses_boundary if {
	input.action in {"service_grant:create", "service_grant:show", "service_grant:delete"}
	not within_boundary
}

allow if {
	input.action in permitted
	not crosses_boundary
}
