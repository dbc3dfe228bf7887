"""The plugin settings. A file in Horizon's `local/enabled` imports them."""

PANEL = "service_grants"
PANEL_DASHBOARD = "identity"
PANEL_GROUP = "default"
ADD_PANEL = "moorage_auth.horizon.panel.ServiceGrants"
