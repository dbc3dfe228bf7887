"""Real Ansible and kolla-ansible's roles. They run locally without privileges, and write only below one folder."""

import os
import shutil
import subprocess
from pathlib import Path

import yaml
from tests.real.environments import ROOT, environment

from moorage.core.meta import JsonObject

LOCKS = {21: ROOT / "locks/kolla-ansible-21.txt", 22: ROOT / "locks/kolla-ansible.txt"}
_FACTS = {
    "architecture": "x86_64",
    "distribution": "Debian",
    "eth0": {"active": True, "ipv4": {"address": "127.0.0.1"}},
    "hostname": "localhost",
    "nodename": "localhost",
    "os_family": "Debian",
    "processor_vcpus": 1,
}


def run_tasks(
    folder: Path, tasks: list[JsonObject], *variable_files: Path, inventory: str = "localhost,", release: int = 22
) -> None:
    venv = environment(LOCKS[release])
    local = {"ansible_become": False, "ansible_python_interpreter": str(venv / "bin/python"), "ansible_facts": _FACTS}
    (folder / "local.yml").write_text(yaml.safe_dump(local))
    (folder / "play.yml").write_text(yaml.safe_dump([{"hosts": "localhost", "gather_facts": False, "tasks": tasks}]))
    (folder / "ansible.cfg").write_text(f"[defaults]\nremote_tmp = {folder}/tmp\npipelining = true\n")

    variables = [f"--extra-vars=@{file}" for file in (*variable_files, folder / "local.yml")]
    result = subprocess.run(
        [venv / "bin/ansible-playbook", "--connection=local", f"--inventory={inventory}", *variables, "play.yml"],
        cwd=folder,
        env={"PATH": os.environ["PATH"], "HOME": str(folder), "LC_ALL": "C.UTF-8"},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stdout[-3000:] + result.stderr[-1000:]


def run_kolla(folder: Path, config: Path, roles: dict[str, str], release: int = 22) -> Path:
    """Run a task file of each role on `config`, which is like /etc/kolla. Return the folder of the hosts' files.

    Each of kolla-ansible's own passwords is its variable's name. The inventory is all-in-one, in `config`/inventory.
    """
    share = environment(LOCKS[release]) / "share/kolla-ansible"
    folder.mkdir()
    for name in ("action_plugins", "filter_plugins", "group_vars", "library", "module_utils", "roles", "templates"):
        (folder / name).symlink_to(share / "ansible" / name)

    passwords = yaml.safe_load((share / "etc_examples/kolla/passwords.yml").read_text())
    variables = {name: dict.fromkeys(value, name) if value else name for name, value in passwords.items()}
    variables |= {
        "node_config": str(config),
        "node_config_directory": str(folder / "node"),
        "config_owner_user": str(os.getuid()),
        "config_owner_group": str(os.getgid()),
        "kolla_action": "config",
        "kolla_same_external_internal_vip": True,  # its default needs a collection from Ansible Galaxy
        "kolla_internal_vip_address": "127.0.0.2",
    }
    (folder / "test.yml").write_text(yaml.safe_dump(variables))

    tasks = [{"include_role": {"name": role, "tasks_from": file}} for role, file in roles.items()]
    (config / "inventory").mkdir(exist_ok=True)
    inventory = str(shutil.copy(share / "ansible/inventory/all-in-one", config / "inventory"))

    # This is the order in which the command `kolla-ansible` passes them.
    files = [config / "globals.yml", *config.glob("passwords.yml"), *sorted(config.glob("globals.d/*.yml"))]
    run_tasks(folder, tasks, *files, folder / "test.yml", inventory=inventory, release=release)
    return folder / "node"
