"""The agent with `--dir`, in front of the delegation service."""

import asyncio
import os
import re
import stat
import time
from pathlib import Path

import pytest
from keystoneauth1 import loading, session
from tests.agent.harness import CLIENT, Sidecar, python
from tests.real.ports import free_port


async def test_keystoneauth_logs_in_with_the_written_settings(sidecar):
    plugin = loading.get_plugin_loader(sidecar.cloud["auth_type"]).load_from_options(**sidecar.cloud["auth"])

    assert await asyncio.to_thread(session.Session(plugin).get_project_id) == "ada"

    version = (await sidecar.request("GET", "/v3/"))["version"]
    assert version["links"] == [{"rel": "self", "href": f"http://127.0.0.1:{sidecar.port}/v3/"}]


async def test_a_client_logs_in_with_the_written_variables(sidecar, run):
    openrc = sidecar.clouds_file.with_name("workload-openrc.sh")
    _, *client = python(f"{CLIENT}\nprint(log_in())")

    result = await run(openrc, *client, command=("/bin/sh", "-c", '. "$0" && exec "$@"'))

    assert result.output == "ada\n"
    assert stat.S_IMODE(openrc.stat().st_mode) == 0o600


async def test_each_login_reads_the_token_and_explains_a_refusal(sidecar, url, cluster, token_file):
    now = int(time.time())
    cases = [
        (cluster.token("https://kubernetes.default.svc"), 401, f"Set it to {url}"),
        (cluster.token(url, iat=now - 900, exp=now - 300), 401, "The token expired"),
        (cluster.token(url, iat=now + 900, exp=now + 1500), 401, "not valid yet"),
        (cluster.token(url, lifetime=7200), 401, "lives for 7200 seconds. Request at most 3600"),
        (cluster.token(url, exp=None), 401, "needs the times iat and exp"),
        (cluster.token(url, event_name="pull_request_target"), 401, "pull_request_target"),
        (cluster.token(url, sub="other\nline"), 401, r"its subject 'other\nline'"),
        (cluster.token(url, padding="x" * 16384), 503, "at most 16384 bytes"),
        ("a-password", 503, "must be one signed JWT"),
        ("a.b.c", 503, "must be one signed JWT"),
    ]
    for token, status, explanation in cases:
        token_file.write_text(token)
        refusal = await sidecar.log_in()
        assert refusal.status == status
        assert explanation in refusal.message

    token_file.unlink()
    assert "--token-file: cannot read the file: No such file" in (await sidecar.log_in()).message

    valid = cluster.token(url)
    token_file.write_text(valid)
    login = await sidecar.log_in()
    assert login.status == 201

    log = (await sidecar.stop()).log
    assert [explanation for _, _, explanation in cases if explanation not in log] == []
    secrets = [sidecar.secret, valid, login.headers["X-Subject-Token"], *(token for token, _, _ in cases)]
    assert [secret for secret in secrets if secret in log] == []


async def test_a_login_needs_the_id_and_the_secret(sidecar):
    for wrong in ({"secret": "0" * 64}, {"secret": ""}, {"secret": None}, {"secret": "é"}, {"id": "workload.ada.x"}):
        assert (await sidecar.log_in(**wrong)).status == 401
    for body in (b"", b"[]", b'{"auth": 1}', b"[" * 50000):
        assert (await sidecar.request("POST", data=body)).status == 401

    assert (await sidecar.stop()).log == ""


async def test_the_service_sees_the_scope_and_nocatalog(sidecar):
    refusal = await sidecar.log_in(scope={"project": {"id": "another"}})
    assert refusal.status == 401
    assert refusal.message.startswith("scope: ")

    assert "catalog" in (await sidecar.log_in())["token"]
    assert "catalog" not in (await sidecar.log_in("/v3/auth/tokens?nocatalog"))["token"]


async def test_validation_uses_only_the_token_of_the_caller(sidecar):
    token = (await sidecar.log_in()).headers["X-Subject-Token"]

    own = await sidecar.request("GET", headers={"X-Auth-Token": token, "X-Subject-Token": token})
    assert own["token"]["project"]["id"] == "ada"
    assert own.headers["X-Subject-Token"] == token

    assert (await sidecar.request("GET", headers={"X-Subject-Token": token})).status == 401
    assert (await sidecar.request("GET", "/v4/service-grants", headers={"X-Auth-Token": token})).status == 404


async def test_revocation_stops_the_next_login(sidecar, service):
    assert (await sidecar.log_in()).status == 201

    assert (await service.request("DELETE", "/v4/workloads/ada/csi", token="ada")).status == 204

    refusal = await sidecar.log_in()
    assert refusal.status == 401
    assert "openstack service grant check --workload csi" in refusal.message


async def test_a_restart_keeps_the_port_and_the_secret(sidecar, start_sidecar, url):
    assert (await sidecar.log_in()).status == 201
    sidecar.process.kill()
    await sidecar.process.wait()

    restarted = await start_sidecar(url)

    assert restarted.cloud == sidecar.cloud
    assert (await sidecar.log_in()).status == 201
    assert (await restarted.stop()).code == 0


async def test_it_listens_only_on_loopback_and_names_a_port_in_use(start_sidecar, run, url, token_file, tmp_path):
    port = free_port()
    await start_sidecar(url, f"--port={port}")

    sockets = await asyncio.to_thread(Path("/proc/net/tcp").read_text)
    assert re.findall(rf"(\w+):{port:04X} 0+:0000 0A", sockets) == ["0100007F"]

    second = await run(url, "--token-file", token_file, "--dir", tmp_path / "second", f"--port={port}")
    assert second.code == 125
    assert f"--port: cannot listen on 127.0.0.1:{port}" in second.log
    assert not (tmp_path / "second/clouds.yaml").exists()


@pytest.mark.parametrize(("directory_mode", "file_mode"), [(0o777, 0o600), (0o2777, 0o640)])
async def test_only_a_pods_group_may_read_the_secret(start, url, token_file, tmp_path, directory_mode, file_mode):
    directory = tmp_path / "volume"
    directory.mkdir()
    directory.chmod(directory_mode)

    sidecar = await Sidecar.once_listening(await start(url, "--token-file", token_file, "--dir", directory), directory)

    assert stat.S_IMODE(sidecar.clouds_file.stat().st_mode) == file_mode
    assert sorted(os.listdir(directory)) == ["clouds.yaml", "workload-openrc.sh"]


async def test_a_foreign_or_exposed_file_is_neither_trusted_nor_replaced(sidecar, run, url, token_file):
    await sidecar.stop()
    file = sidecar.clouds_file
    own = file.read_text()
    with_another_cloud = own.replace('"clouds": {', '"clouds": {"production": {},')

    for text, mode in (("clouds:\n  production: {}\n", 0o600), (with_another_cloud, 0o600), (own, 0o644)):
        file.write_text(text)
        file.chmod(mode)

        result = await run(url, "--token-file", token_file, "--dir", file.parent)

        assert result.code == 125
        assert "is not a private file that this agent wrote" in result.log
        assert file.read_text() == text


async def test_it_does_not_start_with_another_audience(run, url, cluster, token_file, tmp_path):
    token_file.write_text(cluster.token("https://kubernetes.default.svc"))

    result = await run(url, "--token-file", token_file, "--dir", tmp_path)

    assert result.code == 125
    assert f"its audience is ['https://kubernetes.default.svc']. Set it to {url}" in result.log
    assert not (tmp_path / "clouds.yaml").exists()
