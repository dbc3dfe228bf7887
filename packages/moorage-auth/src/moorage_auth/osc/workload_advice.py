"""The text that guides a user after a grant to a workload was created, refused or deleted."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator

from moorage_auth.transport import Json

from .client import Workload
from .workload_options import SERVICE_ACCOUNT_PREFIX

_MANAGED_ISSUER = re.compile(r"https://(oidc[.-]eks\.|[\w.-]+\.prod-aks\.azure\.com/|container\.googleapis\.com/)")
"""EKS, AKS and GKE."""
_KUBERNETES = """\
Give the pod a projected service account token with this audience:

  {workload_url}

Run the agent as a sidecar, and let clients use the cloud "workload" in /run/openstack/clouds.yaml:

  moorage-agent {workload_url} --token-file /run/workload/token --dir /run/openstack
"""
_GITHUB = """\
Give the job the permission "id-token: write", and run each command through the agent:

  moorage-agent {workload_url} --github -- COMMAND
"""
_GITLAB = """\
Add this to the job in .gitlab-ci.yml:

  variables:
    OS_AUTH_URL: {auth_url}
    OS_AUTH_TYPE: v3applicationcredential
    OS_APPLICATION_CREDENTIAL_ID: {application_credential_id}
  id_tokens:
    OS_APPLICATION_CREDENTIAL_SECRET:
      aud: {workload_url}
"""
_OTHER = """\
Get a token with this audience alone:

  {workload_url}

Log in with these settings:

  OS_AUTH_URL={auth_url}
  OS_AUTH_TYPE=v3applicationcredential
  OS_APPLICATION_CREDENTIAL_ID={application_credential_id}
  OS_APPLICATION_CREDENTIAL_SECRET=TOKEN
"""


def settings(fields: Json, grantee: Json) -> str:
    """What to add to the workload's platform. `fields` are those that `service grant show` prints."""
    if grantee["subject"].startswith(SERVICE_ACCOUNT_PREFIX):
        return _KUBERNETES.format_map(fields)

    # A self-hosted GitHub or GitLab can have any address, but its grants need these claims.
    if "repository_owner_id" in grantee["claims"]:
        return _GITHUB.format_map(fields)
    if "namespace_id" in grantee["claims"]:
        return _GITLAB.format_map(fields)
    return _OTHER.format_map(fields)


def rotating_keys(grantee: Json) -> str:
    """Warn about uploaded keys that a managed cluster's provider will replace."""
    if not (grantee["keys"] and _MANAGED_ISSUER.match(grantee["issuer"])):
        return ""

    return (
        "Warning: this cluster's provider can replace its signing key, which stops this grant. Ask an administrator to"
        " list the issuer with uploaded_keys = true. Then grant again, and instead of the keys or the kubeconfig use:\n"
        f"  {_issuer_options(grantee)}\n"
    )


def older_grants(grants: list[Json], new: Json) -> str:
    """Describe the workload's older grants and how they affect the new one, or return "" if there are none.

    A user who grants again with fewer roles must learn that this alone narrows nothing.
    """
    if not grants:
        return ""

    lines = ["The workload has older grants. The new one is used only for tokens that none of them can serve:"]
    lines += map(_describe, grants)
    lines.append("To change the workload's roles or services, grant with --role or --service, and delete them.")
    lines += (warning for grant in grants for warning in _compare(grant, new))
    return "\n" + "\n".join(lines) + "\n"


def _compare(older: Json, new: Json) -> Iterator[str]:
    if any(older["grantee"][field] != new["grantee"][field] for field in ("issuer", "subject")):
        return

    keys = older["grantee"]["keys"]
    if keys and any(key not in keys for key in new["grantee"]["keys"]):
        yield f"Warning: {older['id']} lacks a current key. If it is for the same cluster, its grantor must replace it."

    if added := [role["name"] for role in new["roles"] if role["id"] not in older["role_ids"]]:
        yield f"Warning: {older['id']} does not name {', '.join(added)}, so a takeover may widen the workload's roles."

    if "services" in new and "services" not in older:
        yield f"Warning: {older['id']} reaches every service, so the limit applies only once that grant is deleted."
    elif added := [name for name in new.get("services", ()) if name not in older["services"]]:
        yield f"Warning: {older['id']} does not reach {', '.join(added)}, so a takeover widens the workload's services."


def _issuer_options(grantee: Json) -> str:
    return shlex.join(["--issuer", grantee["issuer"], "--subject", grantee["subject"]])


def after_refusal(message: str, grantee: Json) -> str | None:
    """Translate the API's fix into options of the command."""
    if "grantee_workload: unknown" in message:
        return "This delegation service has no grants to workloads. Ask an administrator to upgrade it."

    # There is no automatic retry, because the listed issuer could be another cluster that has the same URL.
    if "grantee_workload.keys: " in message and "leave them out" in message:
        options = _issuer_options(grantee)
        return (
            "Ask an administrator whether the cloud lists this very cluster or issuer, since several can share a URL."
            f" If it does, repeat the command without --kubeconfig, --service-account or --keys, and with:\n  {options}"
        )
    return None


def remaining_grants(workload: Workload, grants: list[Json], *, sees_all: bool) -> str:
    """Describe the grants that a workload still has after a revocation.

    `grants` are the workload's enabled grants that the user can see.
    """
    name = workload.name
    if grants:
        lines = [f"These grants of the workload {name} remain:", *map(_describe, grants)]
        lines.append("To revoke them all, run:")
        lines.append(f"  openstack service grant delete --workload {name} --project {workload.project_id}")
        return "\n".join(lines) + "\n"

    if sees_all:
        return f"No grant of the workload {name} remains, so it can no longer log in.\n"
    return f"The workload {name} may have grants from other users. Only a member's login to its project shows them.\n"


def _describe(grant: Json) -> str:
    paused = f", paused ({grant['paused_reason']})" if grant["paused_reason"] else ""
    name = f" ({grant['grantor_name']!r})" if grant.get("grantor_name") else ""
    roles = ", ".join(role["name"] for role in grant["roles"])
    limit = f" for {', '.join(grant['services'])}" if "services" in grant else ""
    return f"  {grant['id']} from user {grant['grantor_user_id']}{name} with {roles}{limit}{paused}"
