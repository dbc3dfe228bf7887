"""The `moorage demo` command."""

from __future__ import annotations

from importlib import import_module

import click

DEMOS = ("ldap", "cinder", "delegation")


@click.command("demo")
@click.argument("name", type=click.Choice(DEMOS), default="ldap", help="The demo to run.")
@click.option("--keep", is_flag=True, help="Leave the servers running until Ctrl-C, and print commands to try.")
@click.option("--verbose", "-v", is_flag=True, help="Also show each change of a condition.")
def command(name: str, keep: bool, verbose: bool) -> None:
    """Run a demo with real servers on this machine.

    \b
    ldap        attach an OpenLDAP directory to Keystone and log in (default)
    cinder      attach a Ceph pool to Cinder and create a volume
    delegation  create, redeem and revoke a service grant

    The servers listen on loopback, and their data is deleted afterwards. The first run builds images, which are cached.

    Example:  moorage demo ldap --keep
    """
    from moorage.app.machine.prerequisites import require_demo
    from moorage.demo.runner import run_demo

    require_demo(name)
    run_demo(import_module(f"moorage.demo.{name}").run, keep=keep, verbose=verbose)
