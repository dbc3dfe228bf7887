"""List the defaults of this release that change a Pocket-ID resource, for `moorage lint --upgrade`."""

from collections.abc import Iterator

from moorage.core.changed_defaults import ChangedDefault
from moorage.core.meta import JsonObject

from .types.references import DELETE


def of_resource(obj: JsonObject) -> Iterator[ChangedDefault]:
    """Yield the defaults that a manifest shows. The changelog also has those that need no line."""
    spec = obj["spec"]

    if obj["kind"] in ("PocketIDInstance", "PocketIDAPI") and spec.get("allowedNamespaces") is None:
        effect = "other namespaces are no longer allowed, except those already in use. List the ones that need it"
        yield ChangedDefault("spec.allowedNamespaces", effect, 'allowedNamespaces: ["*"]')

    if obj["kind"] == "PocketIDInstance" and spec.get("smtp") and "tls" not in spec["smtp"]:
        effect = "the default is starttls, so a mail server without it gets no mail"
        yield ChangedDefault("spec.smtp.tls", effect, "tls: none")

    is_only_empty_list = spec.get("allowedUserGroups") == [] and "allowAllUsers" not in spec
    if obj["kind"] == "PocketIDOIDCClient" and is_only_empty_list:
        effect = "an empty list now admits nobody, except on a client that it has already opened. Remove the line"
        yield ChangedDefault("spec.allowedUserGroups", effect, "allowAllUsers: true", "0.9")

    is_deleted = (obj["metadata"].get("annotations") or {}).get(DELETE) == "true"
    if obj["kind"] == "PocketIDUser" and spec.get("deletionPolicy", "Retain") == "Retain" and not is_deleted:
        effect = "deleting the resource now disables the user, if Moorage created them"
        yield ChangedDefault("spec.deletionPolicy", effect, "deletionPolicy: Orphan")

    if (
        obj["kind"] in ("PocketIDUserGroup", "PocketIDAPI")
        and spec.get("deletionPolicy") != "Retain"
        and not is_deleted
    ):
        effect = "deleting an existing resource keeps its object in Pocket-ID, which may have been adopted"
        yield ChangedDefault("metadata.annotations", effect, f'{DELETE}: "true"', "0.9")
