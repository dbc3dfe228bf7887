"""Copy the image's paste file, with the filter of moorage-auth in place of `auth_token`.

Usage: install_filter.py CINDER_CONF OUTPUT
"""

from __future__ import annotations

import sys
from importlib import import_module
from pathlib import Path

from oslo_config import cfg

MODULE = "moorage_auth.middleware"
STOCK_FACTORY = "keystonemiddleware.auth_token:filter_factory"
FACTORY = f"{MODULE}:filter_factory"


def main(config_file: str, output: str) -> None:
    try:
        import_module(MODULE)
    except ImportError as error:
        sys.exit(f"spec.delegation needs moorage-auth[middleware] in spec.image; rebuild the image ({error})")

    conf = cfg.ConfigOpts()
    conf.register_opt(cfg.StrOpt("api_paste_config", default="api-paste.ini"))
    conf(["--config-file", config_file], project="cinder")

    path = conf.find_file(conf.api_paste_config)
    text = Path(path).read_text().replace(STOCK_FACTORY, FACTORY) if path else ""
    if FACTORY not in text:
        sys.exit(f"spec.delegation needs {conf.api_paste_config} in spec.image to load {STOCK_FACTORY}")

    Path(output).write_text(text)


if __name__ == "__main__":
    main(*sys.argv[1:])
