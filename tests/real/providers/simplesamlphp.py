"""Debian's SimpleSAMLphp as a SAML provider. Like those of academic federations, it names attributes by OID."""

import shutil
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from tests.real.gateway import gateway
from tests.real.ports import free_port
from tests.real.process import Command, running
from tests.real.providers.people import People
from tests.real.unprivileged import program

from moorage.keystone.key_pair import generate_pair

CONFIG = Path(__file__).with_name("simplesamlphp-config")
HOST = "127.0.0.12"


@dataclass(frozen=True)
class SimpleSaml:
    """An account has attributes by their LDAP names, such as `uid` and `isMemberOf`."""

    base: str
    folder: Path
    people: People

    @property
    def entity_id(self):
        return f"{self.base}/idp"

    @property
    def metadata_url(self):
        return f"{self.base}/saml2/idp/metadata.php"

    @property
    def is_registered(self):
        return (self.folder / "sp.xml").exists()

    def register(self, sp_metadata):
        (self.folder / "sp.xml").write_text(sp_metadata)

    async def sign_in(self, browser, url, login):
        """Open a link to a login, and pass the provider's pages. Return the page after them."""
        page = await browser.open(url)
        if page.form and "username" in page.form.fields:
            page = await browser.sign_in(page, login)
        return await browser.post_saml_response(page)


@contextmanager
def simplesamlphp(folder, authority):
    shutil.copytree(CONFIG, folder)
    pair = generate_pair("idp", datetime.now(UTC))
    (folder / "idp.key").write_bytes(pair.key)
    (folder / "idp.crt").write_bytes(pair.certificate)

    port = free_port()
    php = program(Path("/usr/bin/php"), "php-cli")
    argv = [php, "-d", "opcache.enable=0", "-S", f"127.0.0.1:{port}", "-t", "/usr/share/simplesamlphp/www"]

    with gateway(folder / "gateway", authority, [f"http://127.0.0.1:{port}"], host=HOST) as front:
        variables = {"SIMPLESAMLPHP_CONFIG_DIR": str(folder), "BASE_URL": front.base}
        with running(Command("simplesamlphp", argv, folder, variables), port=port):
            yield SimpleSaml(front.base, folder, People(folder / "people.json"))
