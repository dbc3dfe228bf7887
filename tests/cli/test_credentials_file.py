"""`moorage keystone credentials --out` replaces only its own file."""

import pytest

from moorage.app.keystone.credentials import save_credentials
from moorage.core.errors import InputError

ENTRY = "clouds:\n  moorage: {}\n"


@pytest.mark.parametrize("name", ["clouds.yaml", "link"])
@pytest.mark.parametrize(
    "content",
    [
        b"# production\nclouds:\n  prod: {}  # mine\n",
        b"clouds:\r\n  prod: {}\r\n",
        b"clouds:\n\tprod: [",
        ENTRY.encode(),
        ENTRY.encode("utf-16"),
    ],
)
def test_the_users_file_is_refused(tmp_path, name, content):
    (tmp_path / "clouds.yaml").write_bytes(content)
    (tmp_path / "link").symlink_to("clouds.yaml")

    with pytest.raises(InputError, match=r"--out: .* did not write"):
        save_credentials(tmp_path / name, ENTRY)
    assert (tmp_path / name).read_bytes() == content


def test_its_own_file_is_replaced_until_it_is_edited(tmp_path):
    link = tmp_path / "link"
    link.symlink_to("new/admin.yaml")
    save_credentials(link, "older")
    link.chmod(0o644)

    save_credentials(link, ENTRY)
    assert link.read_text().endswith(ENTRY)
    assert (link.is_symlink(), link.stat().st_mode & 0o777) == (True, 0o600)

    link.write_text(link.read_text() + "  prod: {}\n")
    with pytest.raises(InputError, match="did not write"):
        save_credentials(link, ENTRY)


def test_a_folder_is_refused(tmp_path):
    with pytest.raises(InputError, match="not a regular file"):
        save_credentials(tmp_path, ENTRY)
