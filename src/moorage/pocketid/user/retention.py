"""Mark a retained user in Pocket-ID, so that a resource of the same name can take the account back.

The mark is a custom claim, because it must outlive the namespace, and only an administrator can write one.
"""

from typing import Final

from moorage.pocketid.rest.models import Claim, User
from moorage.pocketid.types.references import GROUP
from moorage.pocketid.types.user import PocketIDUser

DISABLED_FOR: Final = f"{GROUP}/disabled-for"
"""The deletion of the resource disabled the user, so its return enables them."""
RETAINED_FOR: Final = f"{GROUP}/retained-for"
"""The user was disabled already, and stays so."""
MARKS: Final = (DISABLED_FOR, RETAINED_FOR)


def new_mark(user: User, resource: PocketIDUser) -> Claim:
    return Claim(RETAINED_FOR if user.disabled else DISABLED_FOR, f"{resource.key} {resource.metadata.uid}")


def mark_of(user: User, resource: PocketIDUser) -> Claim | None:
    """Find the mark that a resource of this namespace and name has left."""
    return next((item for item in user.claims if item.key in MARKS and item.value.startswith(f"{resource.key} ")), None)


def is_return(mark: Claim, resource: PocketIDUser) -> bool:
    """Whether the resource was created again. One that a backup has restored still has its UID."""
    return not mark.value.endswith(f" {resource.metadata.uid}")


def without_marks(claims: tuple[Claim, ...]) -> tuple[Claim, ...]:
    return tuple(item for item in claims if item.key not in MARKS)
