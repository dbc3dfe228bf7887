"""Runs in the Cinder image: delete sources and their clones, and print how many images are left after each step."""

import threading

from in_image import command, rbd_driver, record, report

DATA = b"written to the source"


def outcomes():
    from cinder.volume.drivers.rbd import RADOSClient, RBDVolumeProxy

    driver = rbd_driver()

    def family(*sources):
        """Create a volume, and then a clone of the volume at each index."""
        volumes = [record(1) for _ in range(len(sources) + 1)]
        driver.create_volume(volumes[0])
        with RBDVolumeProxy(driver, volumes[0].name) as image:
            image.write(DATA, 0)

        for clone, source in zip(volumes[1:], sources, strict=True):
            driver.create_cloned_volume(clone, volumes[source])
        return volumes

    def on_pool(operation, *arguments):
        with RADOSClient(driver) as client:
            return getattr(driver.RBDProxy(), operation)(client.ioctx, *arguments)

    def left(volumes):
        return sum(image.startswith(volume.name) for image in on_pool("list") for volume in volumes)

    def delete(volumes):
        counts = []
        for volume in volumes:
            with RBDVolumeProxy(driver, volume.name) as image:
                assert image.read(0, len(DATA)) == DATA

            driver.delete_volume(volume)
            counts.append(left(volumes))
        return counts

    yield "source first", delete(family(0, 0))
    yield "clone first", delete(family(0)[::-1])
    yield "chain", delete(family(0, 1))
    if "free-clone-sources" in command.CONF.moorage.disabled_patches:
        return

    volumes = family(0, 0, 1)
    threads = [threading.Thread(target=driver.delete_volume, args=[volume]) for volume in volumes]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    yield "together", [left(volumes)]

    for name, operation in (("clone of an earlier release", "remove"), ("clone in the trash", "trash_move")):
        source, clone = family(0)
        on_pool(operation, clone.name)
        yield name, delete([source])

    source, clone = family(0)
    with RBDVolumeProxy(driver, source.name) as image:
        image.create_snap("next.clone_snap")
    delete([clone])
    with RBDVolumeProxy(driver, source.name) as image:
        yield "clone in progress", [snapshot["name"] for snapshot in image.list_snaps()]


report(outcomes)
