# The manual's row for each check in src/moorage/pocketid/instance/workload/holds.py.

upgrade_to_version_3:
  cause: [UnsafeEdit]
  edit: >-
    `image` moves a server from version 2 to 3.
  why: >-
    The data is migrated, and only a backup leads back.
  proceed: >-
    Fix [what the hold lists](pocketid.md#the-upgrade-to-version-3), take the backup, and force the edit.
default_image_on_other_data:
  cause: [UnsafeEdit]
  edit: >-
    The database or volume changes, and no `image` names a version.
  why: >-
    The server could migrate data of an unknown version.
  proceed: >-
    Write an image with a version. You cannot force it.
image_without_a_version:
  cause: [UnsafeEdit]
  edit: >-
    `image` changes to a digest or [tag that names no version](pocketid.md#image-tags).
  why: >-
    It could migrate the data.
  proceed: >-
    Write a tag with a version. You can force a tag, but not a bare digest.
lost_data_or_restrictions:
  cause: [UnsafeEdit]
  edit: >-
    The edit [changes the storage or an LDAP identifier, or omits a restriction](pocketid.md#held-edits).
  why: >-
    The server would start without its data, or admit more.
  proceed: >-
    Revert the edit, write the default that you want, or force it.
