"""The Ceph test cluster behaves as the Cinder tests assume."""

import pytest

from moorage.demo.servers.ceph import ceph

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance]


def test_a_user_keeps_its_images_across_restarts_and_key_rotation(tmp_path):
    def rbd(key, *words):
        (tmp_path / "client.keyring").write_text(f"[client.cinder]\nkey = {key}\n")
        return cluster.run("rbd", "--conf", conf, "--id", "cinder", *words)

    with ceph(tmp_path / "ceph") as cluster:
        conf = tmp_path / "ceph.conf"
        conf.write_text(f"[global]\nmon_host = {cluster.monitor}\nkeyring = {tmp_path}/client.keyring\n")
        cluster.create_pool("volumes")
        old = cluster.create_user("cinder", "volumes")
        rbd(old, "create", "--size", "1G", "volumes/first")

        cluster.stop_osd()
        cluster.stop_monitor()
        cluster.start_monitor()
        cluster.start_osd()
        new = cluster.rotate_key("cinder")

        with pytest.raises(RuntimeError, match="Permission denied"):
            rbd(old, "ls", "volumes")
        rbd(new, "create", "--size", "1G", "volumes/second")
        assert cluster.images("volumes") == ["first", "second"]
