"""The `moorage demo` command."""

from functools import partial
from importlib import import_module

import click

DEMOS = ("ldap", "cinder", "teams", "delegation")


@click.command("demo")
@click.argument("name", type=click.Choice(DEMOS), default="ldap", help="The demo to run.")
@click.option("--keep", is_flag=True, help="Leave the servers running until Ctrl-C, and print commands to try.")
@click.option("--verbose", "-v", is_flag=True, help="Also show each change of a condition.")
@click.option("--ceph", type=click.Choice(["20"]), help="Run the cinder demo on this Ceph release, not the host's.")
def command(name: str, keep: bool, verbose: bool, ceph: str | None) -> None:
    """Run a demo with real servers on this machine.

    \b
    ldap        attach an OpenLDAP directory to Keystone and log in (default)
    cinder      attach a Ceph pool to Cinder and create a volume
    teams       onboard a team with one file, remove it, and restore it
    delegation  create, redeem and revoke a service grant

    The servers listen on loopback, and their data is deleted afterwards. The first run builds images, which are cached.

    Example:  moorage demo ldap --keep
    """
    from moorage.app.machine.prerequisites import require_demo
    from moorage.demo.runner import run_demo

    if ceph and name != "cinder":
        raise click.UsageError(f"--ceph applies only to the cinder demo. Run `moorage demo cinder --ceph {ceph}`.")

    require_demo(name, ceph_20=bool(ceph))
    story = import_module(f"moorage.demo.{name}").run
    run_demo(partial(story, ceph_20=True) if ceph else story, keep=keep, verbose=verbose)
