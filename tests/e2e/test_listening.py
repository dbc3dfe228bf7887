"""The rendered commands of a real Keystone and Apache, each in a network namespace of its own as on Kubernetes."""

import json
import subprocess

import pytest
from tests.e2e.federation import sidecar
from tests.keystone.service import given
from tests.real import keystone as real
from tests.real.login import DEFAULT_DOMAIN, login_body

from moorage.keystone.delivery.apache.httpd import httpd_conf
from moorage.keystone.service.config.conf import ConfigInputs, sections
from moorage.keystone.service.manifests.federated_pods import BASE
from moorage.keystone.types.service import PROFILE
from moorage.openstack.types import Deployment, Uwsgi
from moorage.openstack.workloads import uwsgi
from moorage.openstack.workloads.listening import listening

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(180)]
LOGIN = login_body("admin", real.PASSWORD, DEFAULT_DOMAIN)
CLIENT = """\
import subprocess, sys, time, urllib.request
hosts, body, *command = sys.argv[1:]
server = subprocess.Popen(command, stdout=sys.stderr)
for host in hosts.split():
    request = urllib.request.Request(f"http://{host}:5000/v3/auth/tokens", body.encode(), {"Content-Type": "application/json"})
    for _ in range(50):
        try:
            print(host, urllib.request.urlopen(request).status)
            break
        except OSError:
            time.sleep(0.1)
"""


def log_in(folder, pod_ip, hosts, conf):
    root = real.image()
    real.prepare(folder, conf)
    real._database(root, folder, real.URL)
    (folder / "etc" / "fernet-keys").chmod(0o1777)  # as the kubelet mounts a Secret
    (folder / "etc" / "keystone.conf.d").mkdir()
    (folder / "etc" / "keystone.conf.d" / "keystone.conf").write_text(real.CONF + conf)
    sandbox = [*real.sandbox(root, folder), "--unshare-net", "--setenv", "POD_IP", pod_ip]
    server = uwsgi.command(PROFILE, Uwsgi(processes=1), Deployment())
    argv = [*sandbox, "python3", "-c", CLIENT, " ".join(hosts), json.dumps(LOGIN), *server]
    done = subprocess.run(argv, capture_output=True, text=True, check=True)
    return [line.split()[0] for line in done.stdout.splitlines() if line.endswith(" 201")], done.stderr


@pytest.mark.parametrize(
    ("pod_ip", "hosts"), [("10.0.0.5", ["127.0.0.1", "127.0.0.2"]), ("fd00::5", ["[::1]", "127.0.0.1"])]
)
def test_keystone_serves_localhost_in_both_families_without_the_key_warning(tmp_path, pod_ip, hosts):
    levels = sections(given.keystone(), ConfigInputs())["DEFAULT"]["default_log_levels"]
    served, log = log_in(tmp_path, pod_ip, hosts, f"[DEFAULT]\ndefault_log_levels = {levels}\n")
    assert served == hosts, log
    assert "world readable" not in log


def test_keystone_binds_only_a_loopback_pod_ip_and_warns_at_default_log_levels(tmp_path):
    served, log = log_in(tmp_path, "127.96.0.5", ["127.96.0.5", "127.0.0.1"], "")
    assert served == ["127.96.0.5"]
    assert "world readable" in log


@pytest.mark.parametrize(("pod_ip", "host"), [("10.0.0.5", "127.0.0.1"), ("fd00::5", "::1")])
def test_the_federation_proxy_serves_localhost_in_both_families(tmp_path, pod_ip, host):
    (tmp_path / "files" / "conf.d").mkdir(parents=True)
    (tmp_path / "files" / "conf.d" / "empty.conf").touch()
    (tmp_path / "files" / "httpd-base.conf").write_text(httpd_conf(None))
    server = listening(["apache2", "-DFOREGROUND", "-f", BASE])
    client = f'"$@" & for _ in $(seq 50); do exec 3<>/dev/tcp/{host}/5050 && break; sleep 0.1; done; '
    client += "printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3"
    argv = [*sidecar.sandbox(tmp_path, tmp_path, pod_ip), "--unshare-net", "bash", "-c", client, "client", *server]
    done = subprocess.run(argv, capture_output=True, text=True, check=False)
    assert "Server: Apache" in done.stdout, done.stderr
