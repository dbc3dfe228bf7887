"""`moorage delegation policy`."""

from importlib.resources import files

import click


@click.command()
@click.argument("name", type=click.Choice(["defaults", "rego", "keystone-reader", "keystone-no-trusts"]))
def policy(name: str) -> None:
    """Print a policy file.

    `defaults` and `rego` are this service's rules for oslo.policy and OPA. `keystone-reader` lets a project-scoped
    service account read Keystone, and `keystone-no-trusts` stops Keystone from creating trusts.

    Example:  moorage delegation policy defaults
    """
    if name == "defaults":
        from moorage.delegation.policy.rules import ACTIONS, BUILDING_BLOCKS

        click.echo("\n".join(f'"{rule}": "{check}"' for rule, check in (BUILDING_BLOCKS | ACTIONS).items()))
    else:
        file_name = "delegation.rego" if name == "rego" else f"{name}.yaml"
        click.echo((files("moorage.delegation.policy") / file_name).read_text(), nl=False)
