"""The operator's RBAC rules, as `moorage crds` prints them."""

from moorage.runtime.install import CONFIGURATION, rbac, webhook_configurations


def test_webhook_configuration_access_is_limited_by_name() -> None:
    """RBAC cannot restrict `create` or `list` by name, so neither is granted."""
    (role,) = [
        item
        for item in rbac([], [])
        if item["kind"] == "ClusterRole" and item["metadata"]["name"] == "moorage-operator"
    ]
    (rule,) = [item for item in role["rules"] if "admissionregistration.k8s.io" in item["apiGroups"]]
    assert rule["resourceNames"] == [CONFIGURATION]
    assert not {"create", "list", "watch", "delete", "*"} & set(rule["verbs"])
    assert {item["metadata"]["name"] for item in webhook_configurations([])} == {CONFIGURATION}
