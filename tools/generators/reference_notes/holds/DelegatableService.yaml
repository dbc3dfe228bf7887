# The manual's row for each check in src/moorage/delegation/controller/holds.py.

disabled_without_a_line:
  cause: [UnsafeEdit]
  edit: >-
    The client was disabled, and the manifest omits `enabled`.
  why: >-
    A default would undo an emergency stop.
  proceed: >-
    Write `enabled: true` or `enabled: false`. You cannot force it.
omitted_limits:
  cause: [UnsafeEdit]
  edit: >-
    The manifest [omits a limit](delegatableservice.md#omitted-fields) that the client has, such as `maxRoles`.
  why: >-
    The service could get wider or longer grants.
  proceed: >-
    Write the limit, or force the edit.
