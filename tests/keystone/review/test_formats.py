"""Names stay text in a spreadsheet and in the page."""

import asyncio
import csv
import io
import subprocess
from pathlib import Path

import pytest
from tests.keystone.review.harness import ADMIN, ALICE, MEMBER, OPTICS, of_group, review_of
from tests.real.chromium import chromium, profile
from tests.real.unprivileged import program

from moorage.app.review.page import page
from moorage.app.review.tables import csv_text, table
from moorage.keystone.review.comparison import compare
from moorage.keystone.review.model import MAPPED, Coverage, Role
from moorage.openstack.audit.findings import Gap

COVERAGE = Coverage(cloud='production"}</style>', narrowed_to="project optics@corp")
MARKUP = "</script><img src=x onerror=\"document.title='run'\"><!--"


@pytest.mark.parametrize("name", ["=1+1", "+1", "-1", "@SUM(A1)", " =1", "\t=1"])
def test_name_is_no_formula(name):
    review = review_of(MEMBER._replace(person=ALICE._replace(name=name)), gaps=[Gap("failed", "trusts", "why")])

    _, row, gap = csv.reader(io.StringIO(csv_text(*table(review), review.gaps)))
    assert row[0] == f"'{name}@corp"
    assert gap[:2] == ["NOT SEEN", "trusts"]


@pytest.mark.e2e
async def test_page_with_50000_rows_in_a_narrow_window(tmp_path):
    rows = [
        MEMBER._replace(person=ALICE._replace(id=str(n), name=f"user-{n}"), scope=OPTICS._replace(name=f"p{n % 1000}"))
        for n in range(50_000)
    ]
    file = tmp_path / "review.html"
    file.write_text(page(review_of(*rows, MEMBER._replace(person=ALICE._replace(name=MARKUP)))))

    async with chromium() as browser, profile(browser) as tab:
        requests = []
        tab.on("request", lambda request: requests.append(request.url))
        await tab.set_viewport_size({"width": 360, "height": 720})
        await tab.goto(file.as_uri())
        assert (await tab.inner_text("#count")).startswith("50001 of 50001 rows")

        await tab.click("summary >> nth=0")
        assert MARKUP in await tab.inner_text("td >> nth=0")
        assert await tab.evaluate("document.documentElement.scrollWidth") <= 360

        await tab.select_option("#view", "person")
        await tab.fill("#search", "USER-49999")
        assert await tab.locator("summary").all_inner_texts() == ["user-49999@corp"]
        assert ((await tab.title()).startswith("Access review"), requests) == (True, [file.as_uri()])


def person(name, row=MEMBER, **fields):
    return row._replace(person=ALICE._replace(**{"id": name, "name": name} | fields))


@pytest.mark.e2e
async def test_printout_has_every_person_and_the_last_column(tmp_path):
    long = "with-a-very-long-name-that-has-no-space-in-it"
    rows = [
        person(f"u{n:04}-{long}", state="disabled", contact=f"c{n:04}@example.org")._replace(
            scope=OPTICS._replace(id=str(n % 15), name=f"p{n % 15}-{long}"), via=long, declared=f"{long}/{long}.yaml:3"
        )
        for n in range(2000)
    ]
    gaps = [Gap("failed", f"g{n:04}", "why") for n in range(100)]
    (tmp_path / "review.html").write_text(page(review_of(*rows, gaps=gaps, coverage=COVERAGE)))

    async with chromium() as browser, profile(browser) as tab:
        await tab.goto((tmp_path / "review.html").as_uri())
        await tab.pdf(path=tmp_path / "review.pdf", prefer_css_page_size=True)

    pdftotext = program(Path("/usr/bin/pdftotext"), "poppler-utils")
    text = await asyncio.to_thread(subprocess.check_output, [pdftotext, tmp_path / "review.pdf", "-"], text=True)
    expected = [f"{kind}{n:04}" for kind, count in (("u", 2000), ("c", 2000), ("g", 100)) for n in range(count)]
    assert [word for word in expected if word not in text] == []

    sheets = text.split("\f")[:-1]
    assert all(COVERAGE.cloud in sheet and review_of().date in sheet for sheet in sheets)
    assert all("CONTACT" in sheet for sheet in sheets if "@example.org" in sheet)


@pytest.mark.e2e
async def test_comparison_opens_on_its_changes_and_counts_people(tmp_path):
    implied = MEMBER._replace(role=Role("4", "reader"), implied_by="member")
    kept = [person("hana0"), person("ana0"), person("twin", id="1"), person("twin", id="2"), of_group(MAPPED)]
    review = compare(
        review_of(*kept, person("zoe", ADMIN), person("new"), person("new", implied), coverage=COVERAGE),
        review_of(*kept, person("gone"), person("gone", implied)),
    )
    file = tmp_path / "review.html"
    file.write_text(page(review))

    async with chromium() as browser, profile(browser) as tab:
        await tab.goto(file.as_uri())
        assert await tab.locator("summary").all_inner_texts() == [
            "gained (2 people or groups)",
            "lost (1 person or group)",
        ]
        assert await tab.locator("tbody tr").count() == 3
        assert "zoe@corp (admin)" in await tab.inner_text("#answers")

        await tab.select_option("#view", "person")
        assert await tab.locator("summary", has_text="twin").count() == 2

        await tab.fill("#search", "ana0@corp")
        await tab.goto("about:blank")
        await tab.go_back()
        assert await tab.input_value("#search") == "ana0@corp"
        assert await tab.locator("summary").all_inner_texts() == ["ana0@corp"]

        await tab.click("text=Administrators >> nth=0")
        await tab.locator("summary", has_text="zoe@corp").wait_for()
        assert await tab.locator("summary").count() == 1

        without_script = await (await browser.new_context(java_script_enabled=False)).new_page()
        await without_script.goto(file.as_uri())
        shown = await without_script.inner_text("body")
        assert all(text in shown for text in ("only project optics@corp", "Not checked", "group staff@corp"))
