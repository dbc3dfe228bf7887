"""Read and replace the credential that Heat's database holds for a stack.

Heat itself deletes the old trust and its row before it points the stack at a new row, so a failure in between leaves
the stack with nothing. Rewriting the row is one transaction, and covers the nested stacks, which share it.
"""

from __future__ import annotations

from typing import Any

from heat.common import crypt
from heat.db import api, models
from heat.objects.user_creds import UserCreds

from .choice import Credential

MAX_EVENT_LENGTH = 255


def stored_credential(context: Any, stack: Any) -> Credential | None:
    row = UserCreds.get_by_id(context, stack.user_creds_id) if stack.user_creds_id else None
    return Credential(row.trust_id, row.trustor_user_id, row.tenant_id) if row and row.trust_id else None


def replace_credential(context: Any, stack: Any, old: Credential | None, new: Credential) -> bool:
    """Store `new` for the context's user. Return False if the stack no longer has `old`."""
    with api.context_manager.writer.using(context) as session:
        record = session.get(models.Stack, stack.id, with_for_update=True)
        row = models.UserCreds()  # an interrupted replacement by Heat leaves a stack without one
        if record.user_creds_id:
            row = session.get(models.UserCreds, record.user_creds_id, with_for_update=True)
        if crypt.decrypt(row.decrypt_method, row.trust_id) != (old.trust_id if old else None):
            return False

        row.decrypt_method, row.trust_id = crypt.encrypt(new.trust_id)
        row.trustor_user_id = new.user_id
        row.tenant_id = new.project_id
        row.tenant = context.project_name
        row.auth_url = context.auth_url
        row.region_name = context.region_name
        row.username = None
        row.password = None
        row.save(session)

        record.user_creds_id = row.id
        stack.user_creds_id = row.id
    return True
