"""List the projects of a lost state whose files were removed before a new state replaced it."""

from collections.abc import Iterator

from moorage.app.plan.resources import Resources
from moorage.core.meta import key_of
from moorage.keystone.project.markers import UNKNOWN_INSTALLATION, marker_of, owner_name, owner_tag
from moorage.keystone.project.ownership import reclaimed_ids
from moorage.openstack.identity.errors import IdentityError
from moorage.openstack.identity.projects import project_in

from .cloud import Cloud


def undeclared_projects(cloud: Cloud, resources: Resources) -> Iterator[str]:
    reclaimed = reclaimed_ids([resources.keystone, *resources.backends])
    if not reclaimed:
        return

    try:
        listing = cloud.api.read_list("/projects", "projects", {})
    except IdentityError as error:
        yield f"the replaced installation may have left projects enabled, which cannot be read: {error}"
        return

    if not listing.is_complete:
        yield f"the replaced installation may have left further projects enabled: {listing.truncation}"

    declared = {owner_tag(key_of(obj)) for obj in resources.projects}
    for project in map(project_in, listing.items):
        marker = marker_of(project)
        if marker is None or marker.retention or marker.owner in declared or not project.enabled:
            continue

        if not {UNKNOWN_INSTALLATION, *reclaimed}.isdisjoint((marker.installation, *marker.backends)):
            yield (
                f"project {project.name!r} was created for KeystoneProject {owner_name(marker.owner)}, which has no"
                " file, and stays enabled. To end its access, restore the file, apply it, and remove it again"
            )
