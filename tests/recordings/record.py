"""Records the output of an etcd server and its command-line clients.

Runs each case against new members, and writes one recording per family. The exit code is 1 if a case ended
early. See README.md. Uses only the standard library.
"""

from __future__ import annotations

import argparse
import base64
import http.client
import io
import json
import os
import re
import shlex
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
from pathlib import Path
from typing import IO, Any, Literal, TypedDict

PLACEHOLDER = re.compile(r"\$\{([A-Za-z0-9_.]+)\}")


class Http(TypedDict, total=False):
    method: str
    url: str
    form: dict[str, str]
    body: str
    headers: dict[str, str]
    member: str


# README.md describes the fields. A class could not declare `await`, which is a keyword.
Step = TypedDict(
    "Step",
    {
        "cmd": list[str],
        "env": dict[str, str],
        "stdin": str,
        "hold_stdin": bool,
        "http": Http,
        "timeout": float,
        "capture": dict[str, str],
        "repeat": int,
        "start": str,
        "until": str,
        "settle": float,
        "await": str,
        "type": str,
        "text": str,
        "end": str,
        "signal": str,
        "close": bool,
        "sleep": float,
        "member": Literal["start", "stop"],
        "n": "int | str",
    },
    total=False,
)


class Server(TypedDict, total=False):
    members: int
    flags: list[str]
    tls: bool
    age: float


class Case(TypedDict, total=False):
    id: str
    server: Server
    env: dict[str, str]
    files: dict[str, str]
    setup: list[Step]
    steps: list[Step]
    vary: list[str]


class Options(argparse.Namespace):
    cases: Path
    out: Path
    etcd: str
    etcdctl: str
    etcdutl: str
    family: list[str] | None
    port_base: int
    start_timeout: float


# Some or all fields of a recorded line. compare.py declares them.
Fields = dict[str, Any]


class CaseError(Exception):
    """The case could not be run as written (no server, a failed setup step or capture)."""


def decode(raw: bytes) -> tuple[str, str | None]:
    """Text as (text, None), anything that is not UTF-8 as (base64, 'base64')."""
    try:
        return raw.decode("utf-8"), None
    except UnicodeDecodeError:
        return base64.b64encode(raw).decode("ascii"), "base64"


HELP = re.compile(r"^(NAME|USAGE|Usage|COMMANDS|OPTIONS|Flags|Available Commands):", re.M)
HEADING = re.compile(r"^[A-Z][A-Za-z /]*:\s*$|^(Usage|Use) ")
OPTION = re.compile(r"^\s+(-\w, |   )?--?[\w-]+")
DEFAULT = re.compile(r"\(default:? .*?\)\s*$")


def abridge(text: str) -> str:
    """Help text without its prose: headings, usage lines, command names, flags with their defaults.

    What comes before the first heading is kept whole, because it may be an error message.
    """
    kept, section = [], None
    for line in text.splitlines():
        if HEADING.match(line):
            section = line.strip().rstrip(":")
            kept.append(line)
        elif section is None or not line.strip():
            kept.append(line)
        elif section in ("USAGE", "Usage", "VERSION", "API VERSION"):
            if not line.startswith("    "):
                kept.append(line)
        elif section in ("DESCRIPTION", "WARNING", "Examples"):
            continue
        elif section == "NAME":
            kept.append(line.split(" - ")[0])
        elif OPTION.match(line) or section in ("COMMANDS", "Available Commands"):
            default = DEFAULT.search(line)
            head = re.split(r"\t|(?<=\S)  +", line.rstrip())[0]
            kept.append(head + (" " + default.group(0).strip() if default else ""))
    return re.sub(r"\n{3,}", "\n\n", "\n".join(kept)) + "\n"


class Stream:
    """Collects a pipe on a thread, so that a running command's output can be waited for."""

    def __init__(self, pipe: IO[bytes] | None) -> None:
        self.data = bytearray()
        self.thread = threading.Thread(target=self._read, args=(pipe,), daemon=True)
        self.thread.start()

    def _read(self, pipe: io.BufferedReader) -> None:
        while chunk := pipe.read1(65536):
            self.data += chunk

    def text(self) -> str:
        return bytes(self.data).decode("utf-8", "replace")


class Command:
    """One client invocation, running or finished."""

    def __init__(
        self, argv: list[str], env: dict[str, str], cwd: Path, stdin: str | None, hold_stdin: bool = False
    ) -> None:
        self.process = subprocess.Popen(
            argv,
            env=env,
            cwd=cwd,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            start_new_session=True,
        )
        self.out, self.err = Stream(self.process.stdout), Stream(self.process.stderr)
        assert self.process.stdin is not None
        self.stdin = self.process.stdin
        try:
            if stdin:
                self.type(stdin)
            if not hold_stdin:
                self.stdin.close()
        except BrokenPipeError:
            pass  # The command has exited without reading its input.

    def type(self, text: str) -> None:
        self.stdin.write(text.encode())
        self.stdin.flush()

    def until(self, pattern: str, timeout: float) -> bool:
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            if re.search(pattern, self.out.text() + "\n" + self.err.text(), re.M):
                return True
            if self.process.poll() is not None:
                time.sleep(0.05)
                return bool(re.search(pattern, self.out.text() + "\n" + self.err.text(), re.M))
            time.sleep(0.01)
        return False

    def send(self, name: str) -> None:
        if self.process.poll() is None:
            os.kill(self.process.pid, getattr(signal, "SIG" + name))

    def finish(self, timeout: float) -> Fields:
        try:
            self.process.wait(timeout)
        except subprocess.TimeoutExpired:
            self.send("KILL")
            self.process.wait()
        for stream in (self.out, self.err):
            stream.thread.join(2)
        stdout, stdout_encoding = decode(bytes(self.out.data))
        stderr, _ = decode(bytes(self.err.data))
        code = self.process.returncode
        result: Fields = {"stdout": stdout, "stderr": stderr, "exit": code if code >= 0 else None}
        if code < 0:
            result["killed_by"] = signal.Signals(-code).name
        if stdout_encoding:
            result["stdout_encoding"] = stdout_encoding
        return result


class Request:
    """One HTTP request on its own thread; a long poll or a stream goes on until it ends or is closed."""

    def __init__(self, host: str, port: int, spec: Http) -> None:
        self.spec, self.body = spec, bytearray()
        self.result: Fields = {}
        self.connection = http.client.HTTPConnection(host, port, timeout=30)
        self.thread = threading.Thread(target=self._send, daemon=True)
        self.thread.start()

    def _send(self) -> None:
        spec = self.spec
        headers, body = dict(spec.get("headers", {})), None
        if "form" in spec:
            body = urllib.parse.urlencode(spec["form"])
            headers.setdefault("Content-Type", "application/x-www-form-urlencoded")
        elif "body" in spec:
            body = spec["body"]
        try:
            self.connection.request(spec["method"], spec["url"], body=body, headers=headers)
            response = self.connection.getresponse()
            self.result = {"status": response.status, "headers": dict(response.getheaders())}
            while chunk := response.read1(65536):
                self.body += chunk
        except (OSError, http.client.HTTPException, ValueError, AttributeError) as error:
            self.result.setdefault("status", None)
            self.result["ended_by"] = "client" if self.result["status"] else type(error).__name__

    def until(self, pattern: str, timeout: float) -> bool:
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            if re.search(pattern, bytes(self.body).decode("utf-8", "replace")):
                return True
            time.sleep(0.01)
        return False

    def close(self) -> None:
        if self.connection.sock:
            self.connection.sock.shutdown(socket.SHUT_RDWR)

    def finish(self, timeout: float) -> Fields:
        self.thread.join(timeout)
        if self.thread.is_alive():
            self.close()
            self.thread.join(2)
        body, encoding = decode(bytes(self.body))
        result = dict(self.result, body=body)
        if encoding:
            result["body_encoding"] = encoding
        self.connection.close()
        return result


class Cluster:
    """The servers of one case: 1 or more members on loopback ports, each in its own process."""

    def __init__(self, options: Options, spec: Server, work: Path) -> None:
        self.options, self.spec, self.work = options, spec, work
        self.count = spec.get("members", 1)
        self.scheme = "https" if spec.get("tls") else "http"
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        base = options.port_base
        self.client_ports = [base + 2 * i for i in range(self.count)]
        self.peer_ports = [base + 2 * i + 1 for i in range(self.count)]

    def argv(self, i: int) -> list[str]:
        initial = ",".join(f"m{n + 1}=http://127.0.0.1:{p}" for n, p in enumerate(self.peer_ports))
        client = f"{self.scheme}://127.0.0.1:{self.client_ports[i]}"
        peer = f"http://127.0.0.1:{self.peer_ports[i]}"
        return [
            "--name", f"m{i + 1}", "--data-dir", f"m{i + 1}.etcd",
            "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--initial-cluster", initial, "--initial-cluster-token", "golden",
            "--initial-cluster-state", "new",
            "--heartbeat-interval", "50", "--election-timeout", "500",
            *self.spec.get("flags", []),
        ]  # fmt: skip

    def start(self, i: int) -> None:
        with open(self.work / f"m{i + 1}.log", "ab") as log:
            self.processes[i] = subprocess.Popen(
                shlex.split(self.options.etcd) + self.argv(i),
                cwd=self.work,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=clean_env(),
                start_new_session=True,
            )

    def stop(self, i: int, name: str = "TERM") -> None:
        process = self.processes.pop(i, None)
        if not process:
            return
        process.send_signal(getattr(signal, "SIG" + name))
        try:
            process.wait(10)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()

    def stop_all(self) -> None:
        for i in list(self.processes):
            self.stop(i, "KILL")

    def get(self, i: int, path: str) -> tuple[int, str]:
        connection: http.client.HTTPConnection
        if self.scheme == "https":
            context = ssl.create_default_context(cafile=str(self.work / "certs/ca.crt"))
            # Like those of the recordings, the CA has no key usage. Go accepts that.
            context.verify_flags &= ~ssl.VERIFY_X509_STRICT
            context.load_cert_chain(self.work / "certs/client.crt", self.work / "certs/client.key")
            connection = http.client.HTTPSConnection(
                "127.0.0.1", self.client_ports[i], timeout=2, context=context
            )
        else:
            connection = http.client.HTTPConnection("127.0.0.1", self.client_ports[i], timeout=2)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        finally:
            connection.close()

    def wait_ready(self, i: int) -> None:
        """Waits until the member is healthy and has a cluster version. Both change v2 indexes."""
        deadline = time.monotonic() + self.options.start_timeout
        last = "no response"
        while time.monotonic() < deadline:
            if self.processes[i].poll() is not None:
                raise CaseError(f"member {i + 1} exited {self.processes[i].returncode}: " + self.tail(i))
            try:
                status, body = self.get(i, "/version")
                last = f"{status} {body}"
                if status == 200 and json.loads(body).get("etcdcluster") not in (None, "", "not_decided"):
                    status, body = self.get(i, "/health")
                    last = f"{status} {body}"
                    if status == 200 and "true" in body:
                        return
            except (OSError, ValueError, http.client.HTTPException) as error:
                last = repr(error)
            time.sleep(0.03)
        raise CaseError(f"member {i + 1} not ready: {last}: " + self.tail(i))

    def tail(self, i: int) -> str:
        return (self.work / f"m{i + 1}.log").read_bytes()[-600:].decode("utf-8", "replace")

    def up(self) -> None:
        if self.count == 0:
            return
        for port in (*self.client_ports, *self.peer_ports):
            with socket.socket() as probe:
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                try:
                    probe.bind(("127.0.0.1", port))
                except OSError as error:
                    raise CaseError(f"port {port} is in use; choose another --port-base") from error
        for i in range(self.count):
            self.start(i)
        for i in range(self.count):
            self.wait_ready(i)
        time.sleep(self.spec.get("age", 0))


def clean_env() -> dict[str, str]:
    """The environment of every process. It inherits only what programs need to start."""
    kept = {name: os.environ[name] for name in ("PATH", "LD_LIBRARY_PATH", "NODE_PATH") if name in os.environ}
    return {**kept, "HOME": ".", "LANG": "C.UTF-8", "TZ": "UTC"}


def make_certs(work: Path) -> None:
    """Creates a CA, certificates for a server and two clients, and an unrelated CA."""
    certs = work / "certs"
    certs.mkdir()

    def openssl(command: str) -> None:
        subprocess.run(["openssl", *shlex.split(command)], cwd=certs, check=True, capture_output=True)

    request = "req -newkey rsa:2048 -nodes"
    sign = "x509 -req -CA ca.crt -CAkey ca.key -CAcreateserial -days 30"
    for name, subject in (("ca", "/CN=golden CA"), ("otherca", "/CN=other CA")):
        openssl(f"{request} -x509 -days 30 -subj '{subject}' -keyout {name}.key -out {name}.crt")
    for name, usage in (
        ("server", "serverAuth,clientAuth"),
        ("client", "clientAuth"),
        ("root", "clientAuth"),
    ):
        extensions = certs / f"{name}.ext"
        extensions.write_text(f"subjectAltName=IP:127.0.0.1,DNS:localhost\nextendedKeyUsage={usage}\n")
        openssl(f"{request} -subj /CN={name} -keyout {name}.key -out {name}.csr")
        openssl(f"{sign} -in {name}.csr -extfile {name}.ext -out {name}.crt")


class Runner:
    """Runs one case and returns its recorded steps."""

    def __init__(self, options: Options, case: Case, work: Path) -> None:
        self.options, self.case, self.work = options, case, work
        self.spec = case.get("server", {})
        self.cluster = Cluster(options, self.spec, work)
        self.running: dict[str, tuple[Command | Request, Fields]] = {}
        self.values: dict[str, str | int] = {}
        self.recorded: list[Fields] = []
        self.env = dict(case.get("env", {}))

    def fill(self, text: str) -> str:
        def value(match: re.Match[str]) -> str:
            name = match.group(1)
            if name.startswith("fill."):
                return "x" * int(name[5:])
            if name.startswith("port."):
                return str(self.options.port_base + int(name[5:]))
            if name in self.values:
                return str(self.values[name])
            raise CaseError(f"no value for ${{{name}}}")

        return PLACEHOLDER.sub(value, text)

    def fill_all(self, value: Any) -> Any:
        if isinstance(value, str):
            return self.fill(value)
        if isinstance(value, list):
            return [self.fill_all(item) for item in value]
        if isinstance(value, dict):
            return {key: self.fill_all(item) for key, item in value.items()}
        return value

    def set_values(self) -> None:
        c = self.cluster
        for i in range(max(c.count, 3)):
            client, peer = self.options.port_base + 2 * i, self.options.port_base + 2 * i + 1
            self.values.update(
                {
                    f"ep{i + 1}": f"127.0.0.1:{client}",
                    f"url{i + 1}": f"{c.scheme}://127.0.0.1:{client}",
                    f"peer{i + 1}": f"http://127.0.0.1:{peer}",
                }
            )
        self.values.update(
            ep=self.values["ep1"],
            url=self.values["url1"],
            dead=f"127.0.0.1:{self.options.port_base + 98}",
            port_spare=self.options.port_base + 90,
            port_spare2=self.options.port_base + 91,
            eps=",".join(f"127.0.0.1:{p}" for p in c.client_ports),
        )

    def etcdctl(self, *argv: str) -> subprocess.CompletedProcess[bytes]:
        """Runs etcdctl with API 3 against all members, without recording it."""
        certs = (
            ["--cacert=certs/ca.crt", "--cert=certs/client.crt", "--key=certs/client.key"]
            if self.spec.get("tls")
            else []
        )
        eps = ",".join(f"{self.cluster.scheme}://127.0.0.1:{port}" for port in self.cluster.client_ports)
        return subprocess.run(
            [*shlex.split(self.options.etcdctl), f"--endpoints={eps}", *certs, *argv],
            cwd=self.work,
            capture_output=True,
            env={**clean_env(), "ETCDCTL_API": "3"},
        )

    def learn_ids(self) -> int:
        """Waits until all members agree on a leader, and returns its number. Sets the values of the IDs."""
        for _ in range(50):
            done = self.etcdctl("endpoint", "status", "-w", "json")
            if done.returncode == 0:
                rows = {row["Endpoint"].split("://")[-1]: row["Status"] for row in json.loads(done.stdout)}
                leaders = {status.get("leader", 0) for status in rows.values()}
                if len(leaders) == 1 and 0 not in leaders:
                    break
            time.sleep(0.1)
        else:
            raise CaseError("no leader: " + done.stderr.decode("utf-8", "replace"))
        leader, found = leaders.pop(), None
        for number, port in enumerate(self.cluster.client_ports, 1):
            header = rows[f"127.0.0.1:{port}"]["header"]
            self.values[f"id{number}"] = f"{header['member_id']:x}"
            self.values["cluster_id"] = f"{header['cluster_id']:x}"
            if header["member_id"] == leader:
                found = number
        if not found:
            raise CaseError(f"the leader {leader:x} is not a member: is another cluster on these ports?")
        return found

    def settle_leader(self) -> None:
        """Makes member 1 the leader, so that every recording has the same one."""
        leader = self.learn_ids()
        if leader != 1 and self.cluster.count > 1:
            done = self.etcdctl("move-leader", str(self.values["id1"]))
            if done.returncode or self.learn_ids() != 1:
                raise CaseError("leadership could not be moved: " + done.stderr.decode("utf-8", "replace"))
        follower = 2 if self.cluster.count > 1 else 1
        for kind, number in (("leader", 1), ("follower", follower)):
            self.values.update(
                {
                    f"{kind}_n": number,
                    f"{kind}_id": self.values[f"id{number}"],
                    f"{kind}_ep": self.values[f"ep{number}"],
                }
            )

    def program(self, name: str) -> list[str]:
        known = {"etcd": self.options.etcd, "etcdctl": self.options.etcdctl, "etcdutl": self.options.etcdutl}
        return shlex.split(known[name]) if name in known else [name]

    def launch(self, step: Step) -> tuple[Command | Request, Fields]:
        if "http" in step:
            spec: Http = self.fill_all(step["http"])
            port = self.cluster.client_ports[int(spec.get("member", 1)) - 1]
            return Request("127.0.0.1", port, spec), {"method": spec["method"], "url": spec["url"]}
        argv = self.fill_all(step["cmd"])
        env = {**self.env, **self.fill_all(step.get("env", {}))}
        stdin = self.fill(step["stdin"]) if "stdin" in step else None
        command = Command(
            self.program(argv[0]) + argv[1:],
            {**clean_env(), **env},
            self.work,
            stdin,
            step.get("hold_stdin", False),
        )
        return command, {
            "cmd": argv,
            "env": env,
            "stdin": step["stdin"] if len(stdin or "") > 4096 else stdin,
        }

    def clean(self, result: Fields) -> Fields:
        """Removes the paths of the working directory and the programs, and abridges help texts."""
        programs = [
            word
            for option in (self.options.etcd, self.options.etcdctl, self.options.etcdutl)
            for word in shlex.split(option)
            if "/" in word
        ]
        for key in ("stdout", "stderr", "body"):
            if isinstance(result.get(key), str):
                result[key] = result[key].replace(str(self.work), "${work}")
                for word in programs:
                    result[key] = result[key].replace(word, os.path.basename(word))
                if key != "body" and HELP.search(result[key]):
                    result[key] = abridge(result[key])
                    result.setdefault("abridged", []).append(key)
        return result

    def capture(self, step: Step, result: Fields) -> None:
        for name, pattern in step.get("capture", {}).items():
            source = result["body"] if "http" in step else result["stdout"] + result["stderr"]
            match = re.search(pattern, source)
            if not match:
                raise CaseError(f"capture {name} ({pattern}) not in {source!r}")
            self.values[name] = match.group(1)

    def run_setup(self) -> None:
        steps = [step for step in self.case.get("setup", []) for _ in range(step.get("repeat", 1))]
        for step in steps:
            call, _ = self.launch(step)
            result = call.finish(step.get("timeout", 15))
            if "http" in step:
                if result["status"] is None or result["status"] >= 400:
                    raise CaseError(f"setup {step['http']} gave {result}")
            elif result["exit"] != 0:
                raise CaseError(f"setup {step['cmd']} exited {result['exit']}: {result['stderr']}")
            self.capture(step, result)

    def run(self) -> None:
        if self.spec.get("tls"):
            make_certs(self.work)
        self.set_values()
        try:
            for name, text in self.case.get("files", {}).items():
                path = self.work / name
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(self.fill(text))
                if text.startswith("#!"):
                    path.chmod(0o755)
            self.cluster.up()
            if self.cluster.count:
                self.settle_leader()
            self.run_setup()
            server = {
                "members": self.cluster.count,
                "port_base": self.options.port_base,
                "ids": {
                    self.values[name]: name
                    for name in ("cluster_id", "id1", "id2", "id3")
                    if name in self.values
                },
            }
            for number, step in enumerate(self.case["steps"]):
                if result := self.step(step):
                    vary = self.case.get("vary")
                    self.recorded.append(
                        {
                            "case": self.case["id"],
                            "step": number,
                            **result,
                            **({"vary": vary} if vary else {}),
                            "server_setup": server,
                        }
                    )
                    self.capture(step, result)
        finally:
            for call, _ in self.running.values():
                if isinstance(call, Command):
                    call.send("KILL")
            self.cluster.stop_all()

    def step(self, step: Step) -> Fields | None:
        if "sleep" in step:
            time.sleep(step["sleep"])
        elif "member" in step:
            n = int(self.fill(str(step["n"]))) - 1
            if step["member"] == "stop":
                self.cluster.stop(n)
            else:
                self.cluster.start(n)
                self.cluster.wait_ready(n)
            if step.get("settle"):
                time.sleep(step["settle"])
        elif "start" in step:
            call, inputs = self.launch(step)
            self.running[step["start"]] = (call, inputs)
            if "until" in step and not call.until(self.fill(step["until"]), step.get("timeout", 10)):
                raise CaseError(f"{step['start']} never showed {step['until']}")
            time.sleep(step.get("settle", 0.4))
        elif "type" in step:
            call = self.running[step["type"]][0]
            assert isinstance(call, Command)
            call.type(self.fill(step["text"]))
            time.sleep(step.get("settle", 0.3))
        elif "await" in step:
            call = self.running[step["await"]][0]
            if not call.until(self.fill(step["until"]), step.get("timeout", 10)):
                raise CaseError(f"{step['await']} never showed {step['until']}")
        elif "end" in step:
            call, inputs = self.running.pop(step["end"])
            if isinstance(call, Request):
                if step.get("close"):
                    call.close()
            elif step.get("signal"):
                call.send(step["signal"])
            return {**inputs, **self.clean(call.finish(step.get("timeout", 10)))}
        else:
            call, inputs = self.launch(step)
            return {**inputs, **self.clean(call.finish(step.get("timeout", 20)))}
        return None


def run_case(options: Options, case: Case) -> tuple[list[Fields], str | None]:
    """The recorded steps of a case, and why it ended early if it did."""
    work = Path(tempfile.mkdtemp(prefix="golden-")).resolve()
    runner = Runner(options, case, work)
    try:
        runner.run()
        return runner.recorded, None
    except CaseError as error:
        return runner.recorded, str(error).replace(str(work), "${work}")
    finally:
        shutil.rmtree(work, ignore_errors=True)


def main() -> int:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that servers are stopped on the way out
    signal.signal(signal.SIGINT, signal.default_int_handler)  # commands must not inherit an ignored SIGINT
    here = Path(__file__).resolve().parent
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--cases", type=Path, default=here / "cases", help="directory of case lists (FAMILY.jsonl)"
    )
    parser.add_argument(
        "--out", type=Path, required=True, help="directory that the recordings are written to"
    )
    parser.add_argument("--etcd", default="etcd", help="server command")
    parser.add_argument("--etcdctl", default="etcdctl", help="client command")
    parser.add_argument("--etcdutl", default="etcdutl", help="offline tool command")
    parser.add_argument("--family", action="append", help="only these families (repeatable)")
    parser.add_argument("--port-base", type=int, default=21200, help="first of 100 loopback ports to use")
    parser.add_argument(
        "--start-timeout", type=float, default=20, help="seconds a server may take to be ready"
    )
    options = parser.parse_args(namespace=Options())
    options.out.mkdir(parents=True, exist_ok=True)
    total = broken = 0
    for path in sorted(options.cases.glob("*.jsonl")):
        if options.family and path.stem not in options.family:
            continue
        cases: list[Case] = [json.loads(line) for line in path.read_text().splitlines() if line.strip()]
        lines = []
        for case in cases:
            recorded, error = run_case(options, case)
            if error:
                broken += 1
                print(f"  {case['id']}: {error}", file=sys.stderr)
            lines += recorded
        with open(options.out / path.name, "w", encoding="utf-8") as out:
            for line in lines:
                out.write(json.dumps(line, ensure_ascii=False) + "\n")
        total += len(lines)
        print(f"{path.stem}: {len(cases)} cases, {len(lines)} recorded", flush=True)
    print(f"{total} recorded, {broken} cases ended early")
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())
