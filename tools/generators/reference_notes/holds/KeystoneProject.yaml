# The manual's row for each check in src/moorage/keystone/project/holds.py.

project_has_data:
  cause: [ProjectNotEmpty]
  edit: >-
    The resource is deleted with `deletionPolicy: Delete`, and the project [has
    data](project-resources.md#what-holds-a-deletion).
  why: >-
    The data would be left without an owner. The project is disabled meanwhile.
  proceed: >-
    Delete the data, or set `deletionPolicy: Retain`. You cannot force it.
backend_declares_removed_role:
  cause: [RoleStillDeclared]
  edit: >-
    A role leaves the project's file, and a backend declares it too.
  why: >-
    The removal would end no access.
  proceed: >-
    Remove the role from the backend too. Forcing accepts that it has moved there.
project_cannot_be_disabled:
  cause: [ProjectNotDisabled]
  edit: >-
    The resource is deleted, and the project has enabled children, or Keystone refuses or lacks its credential.
  why: >-
    The team would keep its access.
  proceed: >-
    Remove the obstacle. Forcing leaves the project enabled.
service_cannot_be_inspected:
  cause: [ServiceNotInspected]
  edit: >-
    The resource is deleted with `deletionPolicy: Delete`, and a service is down, disabled or unknown.
  why: >-
    The project may have data there.
  proceed: >-
    Repair the service, set `deletionPolicy: Retain`, or force the deletion.
