"""The limits that a cloud's owner sets for all KeystoneProjects, in the Keystone or the ExternalKeystone."""

from moorage.schema.model import Model, field


class ProjectPolicy(Model):
    """What the KeystoneProjects of this Keystone may declare."""

    allowed_roles: tuple[str, ...] | None = field(
        None,
        doc="Further roles that projects may give, beyond those that are known to stay in a project. Removing a role"
        " revokes it. Cloud-wide roles, such as admin, stay refused.",
        max_items=64,
        list_type="atomic",
        example=["image_publisher"],
    )
