"""The configuration of a cloud that uses trusts and knows nothing of Moorage."""

import base64

from tests.real.keystone import PASSWORD

SERVICES = ("placement", "glance", "neutron", "nova", "cinder", "barbican", "heat")
CATALOG = {
    "placement": ("placement", ""),
    "glance": ("image", ""),
    "neutron": ("network", ""),
    "nova": ("compute", "/v2.1"),
    "cinder": ("block-storage", "/v3"),
    "barbican": ("key-manager", ""),
    "heat": ("orchestration", "/v1/%(project_id)s"),
    "heat-cfn": ("cloudformation", "/v1"),
}
"""The service type and the endpoint's path of each API."""


def _login(cloud, name):
    return {
        "auth_type": "password",
        "auth_url": cloud.keystone_url,
        "username": name,
        "password": PASSWORD,
        "user_domain_id": "default",
    }


def service_account(cloud, name):
    return _login(cloud, name) | {"project_name": "service", "project_domain_id": "default"}


def common(cloud, name):
    return {
        "DEFAULT": {
            "use_stderr": True,
            "host": "cloud",
            "my_ip": "127.0.0.1",
            "state_path": cloud.folder / name,
            "transport_url": cloud.broker.transport_url,
            "rpc_response_timeout": 300,
            "report_interval": 120,
            "service_down_time": 7200,
        },
        "database": {"connection": cloud.database_url(name)},
        "oslo_concurrency": {"lock_path": cloud.folder / name},
        "oslo_messaging_rabbit": {"heartbeat_timeout_threshold": 0},
        "oslo_messaging_notifications": {"driver": "noop"},
        "keystone_authtoken": {
            **service_account(cloud, name),
            "www_authenticate_uri": cloud.keystone_url,
            "service_token_roles_required": True,
        },
    }


def specific(cloud, name):
    folder = cloud.folder / name
    paste = folder / "api-paste.ini"
    account = service_account(cloud, name)
    service_user = account | {"send_service_user_token": True}
    key_manager = {"key_manager": {"backend": "barbican"}, "barbican": {"auth_endpoint": cloud.keystone_url}}
    stores = ("local", "os_glance_staging_store", "os_glance_tasks_store")

    return {
        "placement": {"placement_database": {"connection": cloud.database_url("placement")}},
        "glance": {
            "DEFAULT": {
                "enabled_backends": "local:file",
                "image_cache_dir": folder / "cache",
                "image_cache_driver": "sqlite",
            },
            "glance_store": {"default_backend": "local"},
            "paste_deploy": {"flavor": "keystone", "config_file": folder / "glance-api-paste.ini"},
            **{store: {"filesystem_store_datadir": folder / store} for store in stores},
            **key_manager,
        },
        "neutron": {
            "DEFAULT": {
                "core_plugin": "ml2",
                "api_paste_config": paste,
                "dhcp_agent_notification": False,
                "notify_nova_on_port_status_changes": False,
                "notify_nova_on_port_data_changes": False,
                "rpc_workers": 0,
            },
            "ml2": {
                "type_drivers": "local",
                "tenant_network_types": "local",
                "mechanism_drivers": "agentless",
                "extension_drivers": "port_security",
            },
            "nova": account,
        },
        "nova": {
            "DEFAULT": {
                "compute_driver": "fake.FakeDriverWithoutFakeNodes",  # FakeDriver cannot be restarted
                "vif_plugging_timeout": 0,
                "update_resources_interval": 3600,
                "sync_power_state_interval": -1,
                "block_device_allocate_retries": 300,
                "block_device_allocate_retries_interval": 1,
            },
            "api": {"response_validation": "ignore"},
            "api_database": {"connection": cloud.database_url("nova_api")},
            "wsgi": {"api_paste_config": paste},
            "conductor": {"workers": 1},
            "scheduler": {"workers": 1},
            "vnc": {"enabled": False},
            "placement": account,
            "neutron": account,
            "cinder": account,
            "service_user": service_user,
            **key_manager,
        },
        "cinder": {
            "DEFAULT": {
                "enabled_backends": "empty",
                "backend_stats_polling_interval": 5,  # the scheduler may start too late for the first report
                "periodic_interval": 5,
                "periodic_fuzzy_delay": 0,
                "api_paste_config": paste,
                "resource_query_filters_file": folder / "resource_filters.json",
                "verify_glance_signatures": "disabled",
            },
            "empty": {"volume_driver": "empty_volumes.Driver", "target_helper": "fake"},
            "nova": account,
            "glance": account,
            "service_user": service_user,
            **key_manager,
        },
        "barbican": {
            "DEFAULT": {"host_href": cloud.url("barbican"), "db_auto_create": False},
            "simple_crypto_plugin": {"kek": base64.urlsafe_b64encode(bytes(32)).decode()},
        },
        "heat": {
            "DEFAULT": {
                "auth_encryption_key": "k" * 32,
                "num_engine_workers": 1,
                "engine_life_check_timeout": 30,
                "allow_trusts_redelegation": True,  # for remote stacks
                "action_retry_limit": 0,
                "stack_user_domain_name": "heat",
                "stack_domain_admin": "stack_admin",
                "stack_domain_admin_password": PASSWORD,
                **dict.fromkeys(("environment_dir", "template_dir", "plugin_dirs"), folder / "empty"),
            },
            "paste_deploy": {"api_paste_config": paste},
            "trustee": _login(cloud, name),
            "ec2authtoken": account | {"endpoint_override": cloud.keystone_url.removesuffix("/v3")},
        },
    }[name]
