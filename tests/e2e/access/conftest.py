import pytest

pytest.register_assert_rewrite(f"{__package__}.removals", f"{__package__}.sites")


@pytest.fixture(scope="class")
def site(request, tmp_path_factory):
    """The class's `site_class`, with the working backend of its `source_class`."""
    site_class, source_class = request.cls.site_class, request.cls.source_class
    with site_class.open(tmp_path_factory.mktemp("access")) as site, source_class.serve(site) as source:
        site.attach(source)
        site.check_working()
        yield site
