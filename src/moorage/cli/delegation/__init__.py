"""`moorage delegation`. Commands import their heavy dependencies when they run, so that `--help` stays fast."""

import click

from . import (
    audit,
    backup,
    check_services,
    clients,
    configure,
    grants,
    keys,
    master_key,
    policy,
    service,
    stacks,
    store,
    trusts,
)

command = click.Group(
    "delegation",
    help="Run and administer the service delegation API.\n\nExample:  moorage delegation client list",
    commands=[
        service.init,
        service.serve,
        service.check,
        check_services.check_services,
        service.dev_svid,
        configure.configure,
        clients.client,
        grants.grant,
        keys.key,
        master_key.master_key,
        audit.audit,
        backup.backup,
        backup.restore,
        store.store,
        trusts.trusts,
        stacks.stacks,
        policy.policy,
    ],
)
