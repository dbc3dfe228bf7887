"""Generate the parts of the Helm chart that follow from the code: each system's RBAC rules, and the values' schema."""

import json
from pathlib import Path
from typing import Any

from moorage import pocketid
from moorage.app.systems import KINDS, SYSTEMS
from moorage.delegation.config import section_models
from moorage.delegation.models import SERVICE_TYPE_PATTERN
from moorage.openstack.external.kinds import REFERENCED
from moorage.pocketid.rbac import DEPLOYING
from moorage.runtime.install import rules, to_yaml

SCHEMA = Path(__file__).resolve().parents[2] / "deploy" / "values.schema.json"
SET_BY_CHART = {"tcp_address", "peers", "path", "audit_directory"}
"""Options of delegation.conf that must match the pod's ports and volume."""
_ONE_LINE = r"^([^\s#;]\S*( +[^\s#;]\S*)*)?$"
"""INI has no quoting: a line break would start another option, and ` #` or ` ;` a comment."""
_BOUNDS = ("enum", "const", "minimum", "maximum", "exclusiveMinimum")


def systems() -> str:
    """Render each system's kinds, API group and RBAC rules, from which the chart selects."""
    found = {
        system.name: {
            "group": system.kinds[0].group,
            "kinds": list(system.folders),
            "rules": rules(system.kinds, system.rules),
        }
        for system in SYSTEMS
    }
    for_external = rules(pocketid.SYSTEM.kinds, (item for item in pocketid.SYSTEM.rules if item not in DEPLOYING))
    found[pocketid.SYSTEM.name]["rulesWithoutDeploying"] = for_external

    cluster_scoped = ["mutatingwebhookconfigurations", *(kind.plural for kind in REFERENCED if not kind.namespaced)]
    return to_yaml([{"systems": found, "clusterScoped": cluster_scoped}])


def values_schema() -> str:
    """Render the committed schema with the current kinds and the current options of delegation.conf."""
    schema = json.loads(SCHEMA.read_text())
    schema["properties"]["kinds"]["items"]["enum"] = [kind.kind for kind in KINDS]

    sections = {name: _section(model) for name, model in section_models().items()}
    issuers = {rf"^workload_issuer\.{SERVICE_TYPE_PATTERN}$": sections.pop("workload_issuer.NAME")}
    config = _strict_object(sections) | {"patternProperties": issuers}
    schema["properties"]["delegationService"]["properties"]["config"] = config
    return json.dumps(schema, indent=2) + "\n"


def _section(model: Any) -> dict[str, Any]:
    options = model.model_json_schema()["properties"]
    return _strict_object({name: _option(option) for name, option in options.items() if name not in SET_BY_CHART})


def _option(option: dict[str, Any]) -> dict[str, Any]:
    option = option.get("anyOf", [option])[0]
    kind = option.get("type", "string")
    if kind == "array":
        return {"type": "array", "items": {"type": "string", "pattern": r"^[^\s,#;]+$"}}
    pattern = {"pattern": _ONE_LINE} if kind == "string" else {}
    return {"type": kind, **pattern, **{key: option[key] for key in _BOUNDS if key in option}}


def _strict_object(properties: dict[str, Any]) -> dict[str, Any]:
    return {"type": "object", "additionalProperties": False, "properties": properties}
