"""Put the settings in effect in place of declared ones that must not roll out, before anything is rendered."""
