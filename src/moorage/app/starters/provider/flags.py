"""Check the options of `moorage init oidc --issuer` and `moorage init saml --metadata`."""

import getpass
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Final, NamedTuple

from moorage.app.starters.options import CommonFlags, check_text, read_secret
from moorage.core.errors import InputError
from moorage.core.invisible import has_controls
from moorage.core.secret import SecretText

_SECRET_OPTION: Final = "--client-secret-file"  # noqa: S105  not a secret


class Claims(NamedTuple):
    """A name for each of the three values that the rules need."""

    id: str
    name: str
    groups: str


@dataclass(frozen=True, slots=True)
class ProviderFlags(CommonFlags):
    """The options as given. Each method raises InputError."""

    issuer: str = ""
    metadata: str = ""
    client_id: str = "keystone"
    client_secret_file: Path | None = None
    cli_client_id: str | None = None
    id_claim: str | None = None
    name_claim: str | None = None
    groups_claim: str | None = None
    cli_token: str | None = None
    discovery_url: str | None = None

    def check(self) -> None:
        self.grant()
        for name in ("client_id", "cli_client_id", "id_claim", "name_claim", "groups_claim", "discovery_url"):
            if (value := getattr(self, name)) is not None:
                check_text(f"--{name.replace('_', '-')}", value)

        if self.cli_client_id == self.client_id:
            raise InputError(
                "--cli-client-id", "is Keystone's own client, whose secret users lack", "Name a public one"
            )
        if self.cli_token and not self.cli_client_id:
            raise InputError("--cli-token", "needs --cli-client-id", "Name the public client of the openstack command")
        if any(";" in group for group in self.groups):
            raise InputError("--group", "contains a semicolon, at which Keystone splits claims", "Rename the group")

    def claims(self, guess: Claims) -> Claims:
        return Claims(self.id_claim or guess.id, self.name_claim or guess.name, self.groups_claim or guess.groups)

    def client_secret(self) -> SecretText | None:
        """Read the file, or ask on the terminal. Return None if the user will fill it in later."""
        text = read_secret(_SECRET_OPTION, self.client_secret_file) if self.client_secret_file else _ask_secret()
        if self.client_secret_file and not text:
            raise InputError(_SECRET_OPTION, "is empty", "Copy the secret from the provider")
        if has_controls(text):
            raise InputError("the client secret", "has several lines or a control character", "Give only the secret")
        return SecretText(text) if text else None


def _ask_secret() -> str:
    try:
        return getpass.getpass("Client secret, or Enter to fill it in later: ") if sys.stdin.isatty() else ""
    except EOFError:
        return ""
