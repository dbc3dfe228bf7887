"""Add the deployment's own files, which `--current` names, to the resources of a plan."""

from dataclasses import replace

from moorage.app.export.current.deployment import Deployment
from moorage.keystone.backend_settings.ldap.defaults import connection_defaults
from moorage.runtime.manifests.files import Note

from . import other_writers
from .file_settings import CREDENTIALS
from .resources import Resources


def with_installed_files(resources: Resources, current: Deployment) -> Resources:
    """Add the domain files of `--current`. An encrypted file has no options, and a templated credential is unknown."""
    installed = {}
    for domain, section in current.domains.items():
        if section.options and domain in current.domain_files:
            unknown = {name for name in CREDENTIALS & section.options.keys() if section.options[name].is_unresolved()}
            options = {"user": "", "password": ""} | {name: value.data for name, value in section.options.items()}
            if current.kolla:  # an export leaves the operator's file alone if it lacks only these
                options = connection_defaults(str(options.get("page_size", ""))) | options
            installed[domain.lower()] = {name: value for name, value in options.items() if name not in unknown}

    warnings = [*resources.warnings, *other_writers.warnings(resources, current)]
    return replace(resources, installed=installed, warnings=warnings, unread=sorted(_not_checked(current)))


def _not_checked(current: Deployment) -> set[Note]:
    if current.kolla:  # its other notes may be about Cinder
        domains = tuple(source.label for source in current.domain_files.values())
        return current.unread | {note for note in current.unchecked if note.file.startswith(domains)}
    return set() if current.tool == "plain" else current.unchecked
