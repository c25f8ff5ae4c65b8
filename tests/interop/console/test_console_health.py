"""The console answers "is my consumer well?", in both languages and on a phone."""

import re
import unittest

from tests.testkit.clients.applications import Stage
from tests.testkit.clients.browser import chromium
from tests.testkit.clients.sick_consumers import SETTINGS, stage_consumers
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of


class Health(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(chromium())
        cls.cluster = cls.enterClassContext(Cluster(secured=True, http=True, settings=SETTINGS))
        cls.cluster.wait_ready(60)
        cls.cluster.wait_spread()
        stage_consumers(cls.enterClassContext(Stage(cls.cluster)))

    def log_in(self, user, **options):
        self.page = self.enterContext(self.browser.new_page(**options))
        self.page.set_default_timeout(60000)
        problems = []
        self.page.on("pageerror", lambda error: problems.append(error))
        self.addCleanup(self.assertEqual, problems, [])
        self.read("groups", "h1")
        self.page.locator("[name=user]").fill(user)
        self.page.locator("[name=password]").fill(secret_of(user))
        self.page.keyboard.press("Enter")
        self.page.locator(".states").wait_for()

    def read(self, view, selector):
        self.page.goto("about:blank")
        self.page.goto(f"http://127.0.0.1:{self.cluster.http_ports[1]}/#/{view}")
        self.page.locator("main[aria-busy=false]").wait_for()
        return "|".join(self.page.locator(selector).all_inner_texts())

    def see(self, view, selector, pattern):
        wait_for(f"{pattern} in {view}", lambda: re.search(pattern, self.read(view, selector)), 90)

    def test_the_worst_group_and_its_slowest_member_come_first(self):
        self.log_in("admin")
        self.see("groups", "tbody .badge", "^Stuck.Failing.Unattended.Lagging.Has dead.*Healthy")
        self.see("groups?state=lagging", "tbody a", "^slow$")
        self.see("groups/slow", "[data-label='Client id'] code", "^tortoise.hare$")
        self.assertGreater(self.page.evaluate(
            "Chart.getChart(document.querySelector('canvas')).data.datasets[0].data.length"), 1)

    def test_a_team_finds_its_hung_consumer_on_a_phone_in_chinese(self):
        self.log_in("team", locale="zh-CN", viewport={"width": 360, "height": 740})
        self.see("groups/hung", ".verdict, .stats", r"(?s)消费卡住.*\d秒")
        for view in "groups/hung", "topics/hung":
            self.see(view, ".concerns", "消费者组 hung.*hung/broker-a/0@0")
        menu = self.page.locator("aside nav")
        self.assertFalse(menu.is_visible())
        self.page.get_by_role("button", name="菜单").click()
        menu.get_by_text("消费者组").click()
        self.assertFalse(menu.is_visible())

    def test_settings_are_in_chinese(self):
        self.log_in("admin", locale="zh-CN")
        self.see("settings?filter=保留时长", "tbody", r"(?s)fileReservedTime.*3天.*72 小时")

    def test_a_node_shows_its_process_and_only_its_own_findings(self):
        self.log_in("admin")
        self.see("nodes/2", ".figure", r"^\d.*s\|[\d.]+ [MG]iB\|[1-9]")
        self.page.route("**/api/v1/doctor", lambda route: route.fulfill(json={"items": [
            {"code": "disk-slow", "severity": "warning", "subject": str(node), "measured": True,
             "evidence": {"node": node}, "detail": f"about node {node}", "remedy": ""}
            for node in (1, 2)]}))
        self.read("nodes/2", "h1")
        self.page.get_by_text("about node 2").wait_for()
        self.assertNotRegex(self.page.locator(".concerns").inner_text(), "about node 1|hung")
        self.see("nodes/9", "main", "no such node")
