"""Run pytest's workers on mimalloc with huge pages, which saves page faults and so CPU time.

The programs that tests start do not inherit this, so they run as they do for users.
"""

import os
import sysconfig

import pytest

HUGE_PAGES = {
    "PYTHONMALLOC": "mimalloc",
    "MIMALLOC_ALLOW_LARGE_OS_PAGES": "1",
    "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1",
}
"""The environment for a Python of 3.13 or later. Older ones refuse to start with it."""

if "PYTEST_XDIST_WORKER" in os.environ and HUGE_PAGES.items() <= os.environ.items():
    for name in HUGE_PAGES:
        del os.environ[name]


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_setupnodes():
    if sysconfig.get_config_var("WITH_MIMALLOC") and HUGE_PAGES.keys().isdisjoint(os.environ):
        os.environ.update(HUGE_PAGES)
