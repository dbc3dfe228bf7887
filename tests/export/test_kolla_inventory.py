"""The export reads the inventory's variables as Ansible does, and refuses the folders of tools that wrap it."""

import pytest
from tests.export.deployments import write
from tests.export.kolla_folder import kolla_folder
from tests.export.manifests import export, rbd
from tests.real.ansible import run_tasks

from moorage.app.export.current.read import read_deployment

HOST = "node1.example.org"
# The files that set one variable, and the one whose value counts.
FILES = [
    (["group_vars/storage"], 0),
    (["group_vars/storage.json"], 0),
    (["group_vars/storage/ceph/pools"], 0),
    ([f"host_vars/{HOST}"], 0),
    ([f"host_vars/{HOST}/ceph.yaml"], 0),
    (["group_vars/storage.yml", "group_vars/storage.yaml"], 0),
    (["group_vars/storage/a.yml", "group_vars/storage.yml"], 0),
    (["group_vars/storage/a/z.yml", "group_vars/storage/b.yml"], 1),
    (["group_vars/all/z.yml", "group_vars/storage.yml"], 1),
    (["group_vars/storage/z.yml", f"host_vars/{HOST}.yml"], 1),
    (["group_vars/all", "group_vars/storage.bak", "group_vars/storage~", f"host_vars/{HOST}.yml.new"], 0),
    (["group_vars/all", "group_vars/storage/.hidden", "group_vars/storage/a.ini", "group_vars/storage/a.d/b"], 0),
]


def write_inventory(folder, names):
    write(folder, {name: f'{{"winner": {number}}}' for number, name in enumerate(names)})


@pytest.mark.parametrize(("layout", "main"), [("kolla-ansible", "globals.yml"), ("openstack-ansible", "user_a.yml")])
@pytest.mark.parametrize(("names", "winner"), FILES)
def test_variable_comes_from_the_file_that_ansible_prefers(tmp_path, layout, main, names, winner):
    write(tmp_path, {main: {"other": 1}})
    write_inventory(tmp_path / "production", names)
    assert read_deployment([tmp_path], layout).variable("winner").data == winner

    write(tmp_path, {main: {"winner": "main"}})
    assert read_deployment([tmp_path], layout).variable("winner").data == "main"


@pytest.mark.acceptance
@pytest.mark.parametrize(("names", "winner"), FILES)
def test_ansible_agrees(tmp_path, names, winner):
    write(tmp_path, {"production/hosts": f"[storage]\n{HOST}\n"})
    write_inventory(tmp_path / "production", names)

    task = {"assert": {"that": f"hostvars['{HOST}'].winner == {winner}"}}
    run_tasks(tmp_path, [task], inventory="production/hosts")


def test_broken_file_is_named_with_its_line(tmp_path):
    folder = kolla_folder(tmp_path, {"inventory/group_vars/storage": "a: 1\nb: c: d\n"})

    (note,) = read_deployment([folder]).unread

    assert note.message.startswith(f"not checked: {folder}/inventory/group_vars/storage:2")


@pytest.mark.parametrize(
    ("out", "files", "tool"),
    [
        ("kolla", ["kolla/inventory/overcloud/hosts"], "Kayobe"),
        ("etc/kayobe", [], "Kayobe"),
        ("etc/kayobe/environments/staging/kolla", [], "Kayobe"),
        ("site/kolla", ["site/kolla.yml", "site/networks.yml"], "Kayobe"),
        ("environments/kolla", ["environments/kolla/configuration.yml"], "OSISM"),
        ("environments/kolla/files", ["environments/kolla/configuration.yml"], "OSISM"),
        ("lab/etc/kolla", ["environments/kolla/configuration.yml", "lab/etc/kolla/passwords.yml"], None),
        ("site/kolla", ["site/kolla.yml"], None),
    ],
)
def test_folder_of_another_tool_is_refused(tmp_path, out, files, tool):
    write(tmp_path, {name: {"enable_cinder": True} for name in (f"{out}/globals.yml", *files)})
    (tmp_path / "out").symlink_to(out)

    process = export(tmp_path, rbd(), "kolla-native").process

    assert (process.returncode, (tmp_path / "out/globals.d").exists()) == ((2, False) if tool else (0, True))
    assert (tool or "") in process.stdout + process.stderr
