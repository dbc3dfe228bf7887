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
ownership_revokes_roles:
  cause: [RevokesRoles]
  edit: >-
    `roleOwnership: All` is set, and the project has [roles that no file gives](project-members.md#roles-that-no-file-gives).
  why: >-
    Their holders would lose access.
  proceed: >-
    Declare or revoke the listed roles. Forcing revokes them.
role_is_in_no_file:
  cause: [UndeclaredRole]
  edit: >-
    Someone gives a role on the project by hand.
  why: >-
    The file would no longer show who has access.
  proceed: >-
    Declare or revoke the role. Forcing accepts it, and it stays.
user_lost_role:
  cause: [RoleWithheld]
  edit: >-
    A user of `spec.users` lacks a role that was [revoked outside Moorage](project-members.md#a-role-that-was-revoked-by-hand), or that
    Moorage has no record of.
  why: >-
    An offboarded user, or the next owner of their name, would get the role.
  proceed: >-
    Delete the entry if the user has left. Forcing grants the role once.
first_class_takes_away:
  cause: [QuotaClassTakesAway]
  edit: >-
    An existing project gets its first [quota class](project-resources.md#quota-classes), which has less than the project.
  why: >-
    The team would lose a limit or a volume type that it uses.
  proceed: >-
    Give the project a larger class. Forcing applies the class, and the same annotation on the Keystone does so for all projects.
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
