"""`make demo DEMO=sign-on`: follow a person from an issuer's URL and their first login to their last day.

The provider is the npm package oidc-provider, and a script plays the browser. No manifest is edited by hand.
"""

import asyncio
import contextlib
import os
import sys
import textwrap
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from tests.e2e.federation.browser import Browser, Page
from tests.e2e.sign_on.cloud import PROJECT, SignOnCloud, sign_on_cloud
from tests.real.providers.oidc_provider import PUBLIC_CLIENT, SECRET, OidcProvider, oidc_provider

from demos.steps import expect, log, run_demo
from moorage.core.meta import JsonObject

BACKEND = "acme"
GROUP = "cloud-users"
SCOPE = f"--project {PROJECT} --project-domain Default"


@dataclass
class Demo:
    cloud: SignOnCloud
    provider: OidcProvider

    def attach_provider(self) -> None:
        log(f"Let Moorage write the backend, with a role for the group {GROUP}")
        (self.cloud.folder / "client-secret").write_text(SECRET)
        server = f"--issuer {self.provider.issuer} --ca-file ca.crt"
        clients = f"--client-secret-file client-secret --cli-client-id {PUBLIC_CLIENT}"
        self.cloud.show(f"init oidc {server} {clients} --group {GROUP} {SCOPE} --name {BACKEND} --out cloud")

        log("Apply it as it is")
        self.cloud.apply()
        self.cloud.show("status -n openstack")

    def first_logins(self) -> None:
        log("Alice logs in with a browser, and then with the openstack command")
        self.set_person("alice", groups=[GROUP])
        token = self.log_in("alice")
        expect("member" in self.cloud.roles(token), f"the browser's token has the role member on {PROJECT}")

        command = f"keystone credentials --backend {BACKEND} -n openstack --project {PROJECT} --ca-file ca.crt"
        self.cloud.moorage(f"{command} --out user.yaml")
        self.cloud.show(command)

        def approve(link: str) -> None:
            log(f"  she approves the device at {link}")
            self.visit(link, "alice")

        done = self.cloud.openstack("user.yaml", f"--os-cloud {BACKEND} token issue -f value -c user_id", approve)
        if done.returncode:
            print(done.stderr)
        expect(done.stdout.strip() == self.user_id(token), "`openstack token issue` logs in as the same user")

    def narrow_login(self) -> None:
        log("Dana's client does not request the scope groups")
        self.set_person("dana", groups=[GROUP])
        credential = self.create_credential(self.log_in("dana"))
        settings = (self.cloud.folder / "user.yaml").read_text()
        (self.cloud.folder / "narrow.yaml").write_text(settings.replace("profile groups", "profile"))

        def approve(link: str) -> None:
            self.visit(link, "dana")

        done = self.cloud.openstack("narrow.yaml", f"--os-cloud {BACKEND} token issue", approve)
        expect("HTTP 401" in done.stderr, "that login is refused")
        expect(self.works(credential), "her application credential still works")

    def missing_claim(self) -> None:
        log("Bob gets no project. The administrator sends him a test login, and pastes the page that he sees")
        self.set_person("bob")
        expect(not self.cloud.roles(self.log_in("bob")), "his token has no role")

        arguments = f"bob -n openstack --project {PROJECT}"
        done = self.cloud.explain_login(arguments, lambda link: self.visit(link, "bob").body)
        print(textwrap.indent(f"$ moorage keystone explain-login {arguments}\n{done.stderr}{done.stdout}", "    "))
        expect(done.returncode == 1 and "(ClaimMissing)" in done.stdout, "explain-login names the missing claim")

    def demotion(self) -> None:
        log(f"Carol is removed from {GROUP} at the provider")
        self.set_person("carol", groups=[GROUP, "staff"])
        credential = self.create_credential(self.log_in("carol"))

        self.set_person("carol", groups=["staff"])
        expect(not self.cloud.roles(self.log_in("carol")), "her next login has no role")
        expect(not self.works(credential), "her application credential stops")

    def last_day(self) -> None:
        log("Alice leaves, and the provider deletes her account")
        browser = self.cloud.new_browser()
        token = self.log_in("alice", browser)
        credential = self.create_credential(token)

        def use_session() -> Page:
            return asyncio.run(browser.once(self.cloud.websso(BACKEND)))

        self.provider.people.remove("id-of-alice")
        still_works = self.cloud.roles(token) and use_session().token and self.works(credential)
        expect(still_works, "her token, browser session and application credential all still work")

        self.cloud.show(f"keystone offboard alice --domain {BACKEND} --os-cloud moorage --yes")
        expect(self.cloud.authenticate("token", {"id": token}).status_code in (401, 404), "her token is refused")
        expect(use_session().status == 401, "her session is refused")
        expect(not self.works(credential), "her application credential is refused")

        self.set_person("bob", groups=[GROUP])
        expect("member" in self.cloud.roles(self.log_in("bob")), f"Bob, who is now in {GROUP}, is not affected")

    def set_person(self, name: str, **claims: object) -> None:
        self.provider.people.put(f"id-of-{name}", {"preferred_username": name, **claims})

    def visit(self, link: str, name: str, browser: Browser | None = None) -> Page:
        return asyncio.run(self.provider.sign_in(browser or self.cloud.new_browser(), link, f"id-of-{name}"))

    def log_in(self, name: str, browser: Browser | None = None) -> str:
        page = self.visit(self.cloud.websso(BACKEND), name, browser)
        if not page.token:
            raise SystemExit(f"The demo failed at the login of {name}: {page.status} {page.body[:300]}")
        return page.token

    def user_id(self, token: str) -> str:
        return str(self.cloud.authenticate("token", {"id": token}).json()["token"]["user"]["id"])

    def create_credential(self, token: str) -> JsonObject:
        scoped = self.cloud.authenticate("token", {"id": token}, PROJECT).headers["X-Subject-Token"]
        path = f"/users/{self.user_id(token)}/application_credentials"
        created = self.cloud.request("POST", path, scoped, application_credential={"name": "script"}).json()

        credential = {name: created["application_credential"][name] for name in ("id", "secret")}
        expect(self.works(credential), "before that, she creates an application credential")
        return credential

    def works(self, credential: JsonObject) -> bool:
        response = self.cloud.authenticate("application_credential", credential)
        if response.status_code not in (401, 404):
            response.raise_for_status()
        return bool(response.ok)


def scenario(folder: Path, stack: contextlib.ExitStack) -> None:
    log(f"Deploy a Keystone with the project {PROJECT}, and start a provider (the first run builds and downloads them)")
    cloud = stack.enter_context(sign_on_cloud(folder, quick=False))
    demo = Demo(cloud, stack.enter_context(oidc_provider(folder / "provider", cloud.authority, cloud.redirect_uri)))

    demo.attach_provider()
    demo.first_logins()
    demo.narrow_login()
    demo.missing_claim()
    demo.demotion()
    demo.last_day()

    if os.environ.get("KEEP"):
        log("The provider accepts id-of-bob and id-of-carol, with any password. Try this in another terminal:")
        cloud.suggest_and_wait(
            "moorage keystone explain-login -n openstack", "moorage keystone audit --os-cloud moorage"
        )


if __name__ == "__main__":
    run_demo(scenario)
