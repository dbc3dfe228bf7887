"""The limits that a cloud's owner sets for all KeystoneProjects, in the Keystone or the ExternalKeystone."""

from moorage.schema.model import Model, field

from .project import MAX_VOLUME_TYPES, Quotas


class AllowedParent(Model):
    """A project below which teams may create theirs."""

    name: str = field(doc="Name of the project.", min_length=1, max_length=64, example="physics")
    domain_name: str = field(doc="Name of its domain.", min_length=1, max_length=64, example="university")


class QuotaClass(Model):
    """A named set of limits and private volume types."""

    default: bool | None = field(None, doc="Whether projects without spec.quotaClass have it. Exactly one class must.")
    allowed_projects: tuple[str, ...] | None = field(
        None,
        doc="The metadata.name of each KeystoneProject that may choose it. All may choose the default class.",
        max_items=5000,
        list_type="atomic",
        example=["optics"],
    )
    quotas: Quotas | None = field(
        None, doc="Its limits. A project can only lower these, or the cloud's default for a key that is not here."
    )
    volume_types: tuple[str, ...] | None = field(
        None,
        doc="Its private volume types. A project can only list fewer.",
        max_items=MAX_VOLUME_TYPES,
        list_type="atomic",
    )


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
    quota_classes: dict[str, QuotaClass] | None = field(
        None,
        doc="The limits that projects can have, by the name of a class. Without any, each project sets its own.",
        max_properties=1000,
    )
