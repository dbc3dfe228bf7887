"""List the enabled projects that have no file, after a lost state or a restore that the history does not cover."""

from moorage.app.plan.resources import Resources
from moorage.keystone.project.undeclared import undeclared_projects
from moorage.openstack.identity.errors import IdentityError
from moorage.openstack.identity.paging import read_list
from moorage.openstack.identity.projects import project_in

from .cloud import Cloud


def projects_without_files(cloud: Cloud, resources: Resources) -> list[str]:
    try:
        listing = read_list(cloud.read, "/projects", "projects", {})
    except IdentityError as error:
        return [f"removed projects may still be enabled, but the projects cannot be read: {error}"]

    projects = map(project_in, listing.items)
    found = list(undeclared_projects(projects, resources.keystone, resources.backends, resources.projects))
    if not listing.is_complete:
        found.append(f"further removed projects may still be enabled: {listing.truncation}")
    return found
