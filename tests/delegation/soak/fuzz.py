"""Run one parser under atheris: `python -m tests.delegation.soak.fuzz TARGET CORPUS [libFuzzer flags]`."""

import asyncio
import sys
import time
from contextlib import suppress
from pathlib import Path

import atheris

with atheris.instrument_imports(include=["moorage", "joserfc"]):
    from tests.delegation.parsers import TARGETS, compact

    from moorage.delegation.config import SpiffeOptions
    from moorage.delegation.errors import ApiError
    from moorage.delegation.spiffe.assertions import verify_assertion
    from moorage.delegation.spiffe.bundles import TrustBundles
    from moorage.delegation.spiffe.dev import DevAuthority


def assertion_target(directory):
    authority, loop = DevAuthority.create(directory, "cloud.test"), asyncio.new_event_loop()
    options = SpiffeOptions(trust_domain="cloud.test", bundle_file=directory / "bundle.json")
    bundles = TrustBundles(options)
    loop.run_until_complete(bundles.refresh())

    def check(data):
        with suppress(ApiError):
            loop.run_until_complete(verify_assertion(compact(data), ["a"], bundles, options, time.time()))
            raise AssertionError("an unsigned assertion was accepted")

    header = f'{{"alg":"ES256","typ":"JWT","kid":"{authority.jwt_key.thumbprint()}"}}'.encode()
    return check, header + b'|{"sub":"spiffe://cloud.test/a","aud":["a"],"iat":1,"exp":2,"jti":"j"}|' + b"s" * 64


if __name__ == "__main__":
    name, corpus = sys.argv[1], Path(sys.argv[2])
    target, sample = TARGETS.get(name) or assertion_target(corpus.with_name("authority"))
    corpus.mkdir(exist_ok=True)
    (corpus / "sample").write_bytes(sample)
    atheris.Setup(sys.argv[1:], target)
    atheris.Fuzz()
