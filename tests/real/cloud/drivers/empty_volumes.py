"""A Cinder driver whose volumes hold no data. It still downloads images, because that uses the caller's token."""

import io

from cinder.volume import driver


class Driver(driver.VolumeDriver):
    VERSION = "1"

    def _succeed(self, *_args, **_options):
        pass

    check_for_setup_error = create_volume = delete_volume = _succeed
    create_export = ensure_export = remove_export = terminate_connection = _succeed

    def initialize_connection(self, *_args, **_options):
        return {"driver_volume_type": "fake", "data": {}}

    def clone_image(self, context, _volume, _location, image, image_service):
        image_service.download(context, image["id"], io.BytesIO())
        return None, True

    def get_volume_stats(self, *_args, **_options):
        return {
            "volume_backend_name": "empty",
            "vendor_name": "none",
            "driver_version": self.VERSION,
            "storage_protocol": "iSCSI",
            "total_capacity_gb": 9999,
            "free_capacity_gb": 9999,
            "reserved_percentage": 0,
        }
