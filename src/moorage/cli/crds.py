"""The `moorage crds` command."""

from pathlib import Path

import click

from moorage.cli.options import (
    Output,
    output_option,
)
from moorage.cli.output import print_json
from moorage.core.errors import InputError


@click.command("crds")
@click.option("--out", type=click.Path(path_type=Path), help="Directory to write to. Default: standard output.")
@output_option
def command(out: Path | None, output: Output) -> None:
    """Print the CRDs, RBAC rules and webhook configurations.

    Example:  moorage crds | kubectl apply -f -
    """
    from moorage.app.systems import ADMISSIONS, KINDS, RULES
    from moorage.runtime.install import manifest_files

    files = manifest_files(KINDS, ADMISSIONS, RULES)
    if output is Output.json:
        import yaml

        items = [item for text in files.values() for item in yaml.safe_load_all(text)]
        print_json({"apiVersion": "v1", "kind": "List", "items": items})
        return
    if out is None:
        click.echo("---\n".join(files.values()), nl=False)
        return
    for name, text in files.items():
        target = out / name
        try:
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_text(text, encoding="utf-8")
        except OSError as error:
            raise InputError(str(target), f"cannot be written: {error.strerror}", "Name another folder") from error
        click.echo(target)
