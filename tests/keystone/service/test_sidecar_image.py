"""The sidecar image's environment and its effect on the Apache modules."""

import ctypes

import pytest
from tests.e2e.federation.sidecar import RECIPE

from moorage.node.images.recipe import load


class _VersionInfo(ctypes.Structure):
    """`curl_version_info_data` from curl/curl.h, up to CURLVERSION_SEVENTH."""

    _fields_ = (
        ("age", ctypes.c_int), ("version", ctypes.c_char_p), ("version_num", ctypes.c_uint), ("host", ctypes.c_char_p),
        ("features", ctypes.c_int), ("ssl_version", ctypes.c_char_p), ("ssl_version_num", ctypes.c_long),
        ("libz_version", ctypes.c_char_p), ("protocols", ctypes.c_void_p), ("ares", ctypes.c_char_p),
        ("ares_num", ctypes.c_int), ("libidn", ctypes.c_char_p), ("iconv_ver_num", ctypes.c_int),
        ("libssh_version", ctypes.c_char_p), ("brotli_ver_num", ctypes.c_uint), ("brotli_version", ctypes.c_char_p),
        ("nghttp2_ver_num", ctypes.c_uint), ("nghttp2_version", ctypes.c_char_p), ("quic_version", ctypes.c_char_p),
        ("cainfo", ctypes.c_char_p), ("capath", ctypes.c_char_p),
    )  # fmt: skip


@pytest.mark.e2e  # needs Debian's libcurl
def test_public_cas_are_hidden_only_from_mod_auth_mellon() -> None:
    """OpenSSL's default CA file is empty. mod_auth_openidc uses libcurl, which has its own."""
    assert load(RECIPE).file.environment["SSL_CERT_FILE"] == "/dev/null"
    curl = ctypes.CDLL("libcurl.so.4")
    curl.curl_version_info.restype = ctypes.POINTER(_VersionInfo)
    content = curl.curl_version_info(6).contents
    assert (content.age >= 6, content.cainfo) == (True, b"/etc/ssl/certs/ca-certificates.crt")
