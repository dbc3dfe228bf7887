"""The limits that a cloud's owner sets for all KeystoneProjects, in the Keystone or the ExternalKeystone."""

from moorage.schema.model import Model, field


class AllowedParent(Model):
    """A project below which teams may create theirs."""

    name: str = field(doc="Name of the project.", min_length=1, max_length=64, example="physics")
    domain_name: str = field(doc="Name of its domain.", min_length=1, max_length=64, example="university")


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
    allowed_parents: tuple[AllowedParent, ...] | None = field(
        None,
        doc="The projects that a new project may name as its parent. It gets their inherited roles, and they cannot be"
        " disabled before it is. Removing an entry moves no project.",
        max_items=1000,
        list_type="atomic",
    )
