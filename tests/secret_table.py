"""Options whose values no command or log may show."""

CANARY = "CANARY0123456789"
SECRETS = {
    "transport_url": f"rabbit://one:{CANARY}@127.0.0.1:5672,two:{CANARY}@127.0.0.2:5672/",
    "slave_connection": f"mysql+pymysql://keystone:a {CANARY}@127.0.0.1/keystone",
    "backend_url": f"redis://:{CANARY}@127.0.0.1",
    "proxy": f"http://me@example.org:a/{CANARY}@127.0.0.1:3128",
    "endpoint": f"https://127.0.0.1/?api_key={CANARY}",
    "password": f'several "words" and {CANARY}',
    "SASL_PASSWORD": CANARY,
    "bind_pw": CANARY,
    "rootpw": CANARY,
    "pass": CANARY,
    "tls_psk": CANARY,
    "api_token": CANARY,
    "client_secret": CANARY,
    "memcache_secret_key": CANARY,
    "hmac_keys": f"first,{CANARY}",
    "fixed_key": CANARY,
    "approle_secret_id": CANARY,
    "backup_s3_store_access_key": CANARY,
    "backup_swift_key": CANARY,
    "header": f"Bearer {CANARY}",
    "assertion": f"eyJhbGciOiJub25lIn0.{CANARY}.x",
    "pem": f"-----BEGIN PRIVATE KEY----- {CANARY} -----END PRIVATE KEY-----",
}
