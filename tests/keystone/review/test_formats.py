"""Names stay text in a spreadsheet and in the page."""

import csv
import io

import pytest
from tests.keystone.review.harness import ALICE, MEMBER, OPTICS, review_of
from tests.real.chromium import chromium, profile

from moorage.app.review.tables import csv_text, page, table
from moorage.openstack.audit.findings import Gap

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
        assert await tab.inner_text("#count") == "50001 of 50001 rows"

        await tab.click("summary >> nth=0")
        assert MARKUP in await tab.inner_text("td >> nth=0")
        assert await tab.evaluate("document.documentElement.scrollWidth") <= 360

        await tab.select_option("#view", "person")
        await tab.fill("#search", "USER-49999")
        assert await tab.locator("summary").all_inner_texts() == ["user-49999@corp (1)"]
        assert (await tab.title(), requests) == ("Access review", [file.as_uri()])
