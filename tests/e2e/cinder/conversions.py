"""Runs in the Cinder image: copy a qcow2 image to twenty Ceph volumes at once. Only Glance is mocked.

Prints the most copies that ran together, and the peak memory in MiB of the service and the programs that it started.
"""

import contextlib
import os
import subprocess
import threading
import time
from pathlib import Path
from unittest import mock

from in_image import ADMIN, rbd_driver, record, report

MIB = 2**20
REQUESTS = 20


def memory_mib():
    import psutil

    service = psutil.Process()
    total = 0
    for process in (service, *service.children(recursive=True)):
        with contextlib.suppress(psutil.Error):
            # Until a new child executes its program, it shares the service's memory and reports it as its own.
            if process != service and process.cmdline() == service.cmdline():
                continue

            usage = process.memory_info()
            total += usage.rss - usage.shared
    return total // MIB


def outcomes():
    from cinder.volume import volume_utils

    from cinder import privsep

    privsep.sys_admin_pctxt.set_client_mode(False)
    Path("/tmp/raw").write_bytes(os.urandom(48 * MIB))
    subprocess.run(["qemu-img", "convert", "-O", "qcow2", "/tmp/raw", "/tmp/image"], check=True)

    running = set()
    converted = set()
    finished = []
    progress = threading.Condition()

    def download(_context, _id, file):
        with progress:
            running.add(threading.get_ident())
        file.write(content)

    def import_together(*command):
        """Start `rbd import` once every running copy is converted, so that the imports overlap as large ones do."""
        with progress:
            converted.add(threading.get_ident())
            progress.notify_all()
            assert progress.wait_for(lambda: running <= converted, timeout=300)
        return execute(*command)

    def create():
        volume = record(1)
        volume_utils.copy_image_to_volume(driver, ADMIN, volume, image, None, glance)
        with progress:
            running.remove(threading.get_ident())
        finished.append(volume)

    content = Path("/tmp/image").read_bytes()
    image = {"id": "image", "disk_format": "qcow2", "container_format": "bare", "size": len(content)}
    glance = mock.Mock(temp_images=None, download=download, show=lambda *_: image)
    driver = rbd_driver()
    execute = driver._try_execute
    driver._try_execute = import_together

    threads = [threading.Thread(target=create) for _ in range(REQUESTS)]
    for thread in threads:
        thread.start()

    samples = []
    while any(thread.is_alive() for thread in threads):
        samples.append((len(running), memory_mib()))
        time.sleep(0.1)

    yield "finished", len(finished)
    yield from zip(("at once", "peak"), map(max, zip(*samples, strict=True)), strict=True)


os.environ.update(OS_DEFAULT__STATE_PATH="/tmp", OS_OSLO_CONCURRENCY__LOCK_PATH="/tmp")
report(outcomes)
