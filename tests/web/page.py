# SPDX-License-Identifier: Apache-2.0
"""A browser at a host's page, for the cases of tests/web."""
import atexit
import contextlib
import json
import os
import shutil
import sys
import tempfile
import time
import zipfile
from collections.abc import Callable

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(TOP, "tests/agent"))
try:
    from selenium import webdriver
    from selenium.common.exceptions import WebDriverException
    from selenium.webdriver.chrome.service import Service as ChromeService
    from selenium.webdriver.common.by import By
    from selenium.webdriver.common.keys import Keys
    from selenium.webdriver.firefox.service import Service as FirefoxService
    from selenium.webdriver.remote.webelement import WebElement
except ImportError:
    print("skipped: python3-selenium is missing")
    sys.exit(77)
from loopback import BUILD, Cluster, Failed, Host, need, until  # noqa: E402

PASSWORD = "correct horse battery"
SHOTS = sys.argv[sys.argv.index("--shots") + 1] if "--shots" in sys.argv else ""
if SHOTS:
    at = sys.argv.index("--shots")
    sys.argv[at:at + 2] = [f"--shots={os.path.abspath(SHOTS)}"]  # no name of a case; for the process that unshare starts, too
SHOTS = SHOTS or "".join(word.removeprefix("--shots=") for word in sys.argv if word.startswith("--shots="))


PATIENCE_S = int(os.environ.get("DROVER_WEB_PATIENCE_S", "120"))  # a browser needs much of a busy machine
FIREFOX = os.environ.get("DROVER_BROWSER") == "firefox"
# Firefox's driver has no log: the document keeps one, from when it is drawn.
KEEP_ERRORS = """if (!window.errors) for (const kind of ['error', 'unhandledrejection', 'securitypolicyviolation'])
    addEventListener(kind, (event) => errors.push({ level: 'SEVERE', message: `${kind}: ${event.message ?? event.reason ?? event.violatedDirective}` }));
window.errors ??= [];"""

# One script each: the driver's own commands for text, visibility and keys take several times the processor time.
BUTTON = """return [...document.querySelectorAll('button, summary, a.btn')]
    .filter((one) => one.checkVisibility() && one.innerText.trim().startsWith(arguments[0])).at(-1)"""
PASTE = "arguments[0].focus(); arguments[0].select(); document.execCommand('insertText', false, arguments[1]); return arguments[0].value === arguments[1]"
POLL_S = 0.1
IDLE: list[webdriver.Chrome] = []  # a Chromium that the next case can use


def new_firefox(downloads: str) -> webdriver.Firefox:
    options = webdriver.FirefoxOptions()
    for word in ("--headless", "--width=1400", "--height=900"):
        options.add_argument(word)
    options.accept_insecure_certs = True
    if downloads:
        options.set_preference("browser.download.folderList", 2)
        options.set_preference("browser.download.dir", downloads)
    return webdriver.Firefox(options=options, service=FirefoxService(shutil.which("geckodriver") or "geckodriver", log_path=os.devnull))


def start_chromium() -> webdriver.Chrome:
    options = webdriver.ChromeOptions()
    for word in ("--headless=new", "--no-sandbox", "--ignore-certificate-errors", "--disable-gpu", "--disable-dev-shm-usage", "--renderer-process-limit=4",
                 "--window-size=1400,900"):
        options.add_argument(word)
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    return webdriver.Chrome(options=options, service=ChromeService("/usr/bin/chromedriver"))


def new_chromium(downloads: str) -> webdriver.Chrome:
    driver = IDLE.pop() if IDLE else start_chromium()
    driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": downloads} if downloads else {"behavior": "deny"})
    return driver


def keep_for_next_case(driver: webdriver.Chrome, url: str) -> None:
    """Injected scripts and emulation end with their windows. Cookies, storage, the cache and the log are cleared."""
    used = driver.window_handles
    driver.switch_to.new_window("tab")
    fresh = driver.current_window_handle
    for window in used:
        driver.switch_to.window(window)
        driver.close()
    driver.switch_to.window(fresh)
    driver.set_window_size(1400, 900)
    driver.set_script_timeout(30)
    driver.execute_cdp_cmd("Network.clearBrowserCookies", {})
    driver.execute_cdp_cmd("Network.clearBrowserCache", {})
    driver.execute_cdp_cmd("Storage.clearDataForOrigin", {"origin": "/".join(url.split("/")[:3]), "storageTypes": "local_storage"})
    driver.get_log("browser")
    IDLE.append(driver)


@atexit.register
def quit_idle_browsers() -> None:
    while IDLE:
        IDLE.pop().quit()


def new_browser(downloads: str) -> webdriver.Chrome | webdriver.Firefox | None:
    try:
        return new_firefox(downloads) if FIREFOX else new_chromium(downloads)
    except WebDriverException as error:  # it gives itself a minute to start
        print(f"note: {str(error).splitlines()[0]}")
        return None


class Page:
    """A browser at one host's page."""

    def __init__(self, host: Host, downloads: str = "") -> None:
        self.driver = until("a browser starts", lambda: new_browser(downloads), PATIENCE_S)
        self.url = f"https://{host.address.rsplit(':', 1)[0]}:7443/"

    def __enter__(self) -> "Page":
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> None:
        if isinstance(error, Exception):
            with contextlib.suppress(WebDriverException):
                self.picture(f"failed-{time.strftime('%H%M%S')}")
        if error is None and not FIREFOX:
            with contextlib.suppress(WebDriverException):
                keep_for_next_case(self.driver, self.url)
        if self.driver not in IDLE:
            self.driver.quit()
        if isinstance(error, WebDriverException):  # else it would end the cases after this one, too
            raise Failed(str(error).split("\n", maxsplit=1)[0]) from None

    def until(self, what: str, act: Callable[[], object]) -> object:
        """The page changes while it is looked at."""
        def once() -> object:
            try:
                return act()
            except WebDriverException as error:
                raise Failed(str(error).split("\n", maxsplit=1)[0]) from None
        try:
            return until(what, once, PATIENCE_S, POLL_S)
        except Failed as error:
            said = [line["message"][:200] for line in self.log()[-4:]]
            raise Failed(f"{error}; the browser says: {said}") from None

    def open(self, place: str = "") -> None:
        def load() -> bool:
            self.driver.get(f"{self.url}#/{place}")
            return True

        def drawn() -> bool:
            """On a busy machine a script may not arrive: then a person loads the page again, too."""
            for _ in range(50):
                if self.text():
                    return True
                time.sleep(0.1)
            self.driver.refresh()
            return False
        self.until("the page is served", load)
        self.until("the page is drawn", drawn)
        if FIREFOX:
            self.driver.execute_script(KEEP_ERRORS)

    def before_each_document(self, script: str) -> None:
        """It runs before the page's own scripts. Firefox takes it as an extension."""
        if not FIREFOX:
            self.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": script})
            return
        rule = {"matches": ["<all_urls>"], "js": ["first.js"], "run_at": "document_start", "world": "MAIN"}
        with tempfile.NamedTemporaryFile(suffix=".xpi") as file:
            with zipfile.ZipFile(file.name, "w") as extension:
                extension.writestr("manifest.json", json.dumps({"manifest_version": 2, "name": "first", "version": "1", "content_scripts": [rule]}))
                extension.writestr("first.js", script)
            self.driver.install_addon(file.name, temporary=True)

    def log(self) -> list[dict[str, str]]:
        """What the browser has said since it was last asked."""
        return list(self.driver.execute_script("return window.errors?.splice(0) ?? []") if FIREFOX else self.driver.get_log("browser"))

    def text(self) -> str:
        """The rendered text, without empty lines. A space separates the cells of a row."""
        lines = (" ".join(line.split()) for line in self.driver.execute_script("return document.body?.innerText ?? ''").splitlines())
        return "\n".join(line for line in lines if line)

    def shows(self, words: str) -> None:
        self.until(f"the page shows {words!r}", lambda: words in self.text())

    def button(self, words: str) -> WebElement:
        """The last one with that text: a question is behind the page's own buttons."""
        found = self.driver.execute_script(BUTTON, words)
        need(found, f"there is no button {words!r}")
        return found

    def press(self, words: str) -> None:
        def click() -> bool:
            button = self.button(words)
            self.driver.execute_script("arguments[0].scrollIntoView({ block: 'center' })", button)  # the driver leaves it below the bar
            button.click()
            return True
        self.until(f"{words!r} can be pressed", click)

    def press_link(self, words: str) -> None:
        self.until(f"a link {words!r}", lambda: self.driver.find_element(By.LINK_TEXT, words).click() or True)

    def fill(self, name: str, text: str) -> None:
        def write() -> bool:
            field = self.driver.find_element(By.ID, name)
            field.send_keys(Keys.CONTROL, "a")  # clear() tells the page nothing
            field.send_keys(Keys.DELETE, text)
            return True
        self.until(f"a field {name!r}", write)

    def paste(self, name: str, text: str) -> None:
        self.until(f"a field {name!r}", lambda: self.driver.execute_script(PASTE, self.driver.find_element(By.ID, name), text))

    def enter(self, name: str, password: str) -> None:
        self.open()
        self.paste("login-name", name)
        self.paste("login-password", password)
        self.press("Sign in")

    def either(self, *words: str) -> str:
        """Which of them the page shows."""
        found = self.until(f"the page shows one of {words}", lambda: [word for word in words if word in self.text()])
        return str(found[0]) if isinstance(found, list) else ""

    def first_login(self, user: dict[str, str], then: str = "Recent events") -> None:
        """On a busy machine the leader may change while the password is set: then the page says to look whether it is."""
        self.enter(user["name"], user["password"])
        self.paste("login-new", PASSWORD)
        self.paste("login-again", PASSWORD)
        self.press("Save and sign in")
        while self.either(then, "check before you repeat it", "try again") != then:
            self.driver.refresh()
            self.enter(user["name"], PASSWORD)
            if self.either(then, "Incorrect user name or password") == "Incorrect user name or password":
                self.driver.refresh()
                self.enter(user["name"], user["password"])
                self.paste("login-new", PASSWORD)
                self.paste("login-again", PASSWORD)
                self.press("Save and sign in")

    def picture(self, name: str) -> None:
        if SHOTS:
            os.makedirs(SHOTS, exist_ok=True)
            self.driver.save_screenshot(os.path.join(SHOTS, f"{name}.png"))

    def complaints(self) -> list[str]:
        """What the browser says of errors in scripts and of what the page's policy refused."""
        return [line["message"] for line in self.log()
                if line["level"] == "SEVERE" and "Failed to load resource" not in line["message"]]


def fakes(cluster: Cluster) -> None:
    for host in cluster.hosts:
        host.stop()
        host.start("--vmm-path", os.path.join(BUILD, "tests/agent/fake_vm"))
    cluster.whole()


def create(host: Host, name: str) -> None:
    host.ok("vm", "create", name, "--memory", "32M", "--kernel", "/fake", "--cmdline", "moves=300 stops=100")


def web_runs(cluster: Cluster) -> dict[str, str]:
    """The VM of that name; and somebody who may look at it."""
    fakes(cluster)
    one = cluster.hosts[0]
    create(one, "web")
    until("web runs", lambda: one.vm("web")["state"] == "running")
    return dict(one.ok("user", "add", "vera", "--role", "viewer"))
