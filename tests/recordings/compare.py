"""Compares two directories of recordings, after masking what varies between runs.

The exit code is 1 if a step differs. README.md lists the masks. Uses only the standard library.
"""

from __future__ import annotations

import argparse
import base64
import difflib
import json
import re
import sys
from pathlib import Path
from typing import TypedDict

NUMBER_KEYS = {
    "ids": {"cluster_id", "member_id", "ID", "id", "leader", "memberID", "lease"},
    "raft": {"raft_term", "raftTerm", "raftIndex", "raftAppliedIndex"},
    "sizes": {"dbSize", "dbSizeInUse", "totalSize"},
    "snaphash": {"hash"},
}
STATS_KEYS = {
    "recvPkgRate",
    "recvBandwidthRate",
    "sendPkgRate",
    "sendBandwidthRate",
    "recvAppendRequestCnt",
    "sendAppendRequestCnt",
    "latency",
    "counts",
}
TIME_KEYS = {"took", "uptime", "startTime", "expiration", "ts"}
BYTES_KEYS = {"key", "value", "range_end", "name"}
NOT_PROTOBUF = (ValueError, IndexError)
LOG_LINE = re.compile(
    r'^(\{"level":|stty: |\[WARNING\] |\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d+ [A-Z] \| '
    r"|\d{4}/\d\d/\d\d \d\d:\d\d:\d\d |raft\d{4}/"
    r"|\d{4}-\d\d-\d\dT\S+\t(debug|info|warn|error|dpanic|panic|fatal)\t"
    r"|\t?(go\.etcd\.io|github\.com)/|(main|runtime)\.|\t\S+\.go:\d+)"
)
IGNORED_HEADERS = {"date", "content-length", "connection", "keep-alive", "transfer-encoding"}


class Setup(TypedDict, total=False):
    members: int
    port_base: int
    ids: dict[str, str]  # from a hexadecimal ID to its name, such as "id1"


class Line(TypedDict, total=False):
    """One recorded step."""

    case: str
    step: int
    vary: list[str]
    server_setup: Setup

    # A command.
    cmd: list[str]
    env: dict[str, str]
    stdin: str | None
    stdout: str
    stdout_encoding: str  # "base64" if the output is not UTF-8
    stderr: str
    abridged: list[str]  # the streams that had a help text
    exit: int | None
    killed_by: str

    # An HTTP request.
    method: str
    url: str
    status: int | None
    headers: dict[str, str]
    body: str
    body_encoding: str
    ended_by: str


class Masker:
    """Masks the output of one case. Each side has its own, because IDs are named in order of appearance."""

    def __init__(self, server: Setup) -> None:
        self.names: dict[int, str] = {}
        self.known = {int(value, 16): f"<{name}>" for value, name in server.get("ids", {}).items()}
        self.base = server.get("port_base", 0)
        self.many = server.get("members", 1) > 1

    def ident(self, value: int) -> str:
        """One name for an id, whether it was printed in hexadecimal or in decimal."""
        if value in self.known:
            return self.known[value]
        return self.names.setdefault(value, f"<new{len(self.names) + 1}>") if value > 2**32 else str(value)

    def port(self, match: re.Match[str]) -> str:
        number = int(match.group(1))
        return f"127.0.0.1:<port+{number - self.base}>" if 0 <= number - self.base < 100 else match.group(0)

    def text(self, text: str, line: Line) -> str:
        vary = line.get("vary", [])
        if "progress" in vary:
            text = re.sub(r"\r[^\n]*", "", text)
            text = re.sub(r"[\d.]+ MB", "<size>", text)
        # Times
        text = re.sub(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)", "<time>", text)
        text = re.sub(r"\b(\d+m)?\d+\.\d+(ns|µs|us|ms|s)\b", "<took>", text)
        text = re.sub(r"remaining\(\d+s\)", "remaining(<ttl>)", text)
        text = re.sub(r"^TTL: [1-9]\d*$", "TTL: <ttl>", text, flags=re.M)
        text = re.sub(r'^"TTL" : [1-9]\d*$', '"TTL" : <ttl>', text, flags=re.M)
        # Sizes
        text = re.sub(r"\b\d+(\.\d+)? [kMG]?B\b", "<size>", text)
        text = re.sub(r'"(DBSize|Size)" : \d+', r'"\1" : <size>', text)
        # Raft terms and indexes
        text = re.sub(
            r"(, (?:true|false), (?:true|false)), \d+, \d+, \d+,", r"\1, <raft>, <raft>, <raft>,", text
        )
        text = re.sub(
            r"(\| +(?:true|false) \| +(?:true|false)) \| +\d+ \| +\d+ \| +\d+ \|", r"\1 | <raft> |", text
        )
        text = re.sub(r'"(RaftTerm|RaftIndex|RaftAppliedIndex)" : \d+', r'"\1" : <raft>', text)
        if "leader" in vary:
            text = re.sub(r"isLeader=(true|false)", "isLeader=<leader>", text)
            text = re.sub(r"(?<=[,|]) *(true|false)(?= *[,|])", " <leader>", text)
            text = re.sub(r'"(Leader)" : \d+', r'"\1" : <leader>', text)
        if "snapshot" in line.get("cmd", []):
            text = re.sub(r"^[0-9a-f]{1,8}, ", "<hash>, ", text)
            text = re.sub(r"^\| +[0-9a-f]{1,8} \|", "| <hash> |", text, flags=re.M)
            text = re.sub(r'"Hash" : \d+', '"Hash" : <hash>', text)
            text = re.sub(r"\[(\d{1,3} ?){32}\]", "<sha256>", text)
        # Versions
        text = re.sub(r"\b3\.\d+\.\d+(-[\w.]+)?\b", "<version>", text)
        text = re.sub(r"(API version: |API VERSION:\n\t)\d\.\d", r"\1<version>", text)
        text = re.sub(r"(?m)^(Git SHA|Go Version|Go OS/Arch): .*$", r"\1: <version>", text)
        if self.many:
            text = re.sub(r'"MemberID" : \d+', '"MemberID" : <any member>', text)
        # IDs
        text = re.sub(r'("(?:ClusterID|MemberID|ID|Leader|Lease|PrevLease)" : )(\d+)', self._decimal, text)
        text = re.sub(r"(memberID:)(\d+)", self._decimal, text)
        text = re.sub(r"\b0*([0-9a-f]{11,16})\b", lambda m: self.ident(int(m.group(1), 16)), text)
        text = re.sub(r"(Member|cluster) +(?=<)", r"\1 ", text)  # IDs are padded to 16 digits.
        text = re.sub(
            r'(?<=ETCD_INITIAL_CLUSTER=")[^"]*', lambda m: ",".join(sorted(m.group(0).split(","))), text
        )
        # Ports
        text = re.sub(r"\b127\.0\.0\.1:(\d+)", self.port, text)
        # Order and padding
        text = re.sub(
            r"attached keys\(\[(.*)\]\)", lambda m: f"attached keys({sorted(m.group(1).split())})", text
        )
        text = re.sub(r"(?m)^\+(-+\+)+$", "+--+", text)
        text = re.sub(r"(?m)^\|.*\|$", lambda m: re.sub(r" +", " ", m.group(0)), text)
        return text

    def _decimal(self, match: re.Match[str]) -> str:
        return match.group(1) + self.ident(int(match.group(2)))

    def json(self, value: object, line: Line, key: str | None = None) -> object:
        if isinstance(value, dict):
            pairs = [(k, self.json(v, line, k)) for k, v in value.items() if k not in STATS_KEYS]
            masked = dict(sorted(pairs))
            nodes = masked.get("nodes")
            if "url" in line and "sorted=true" not in line["url"] and isinstance(nodes, list):
                nodes.sort(key=json.dumps)
            return masked
        if isinstance(value, list):
            items = [self.json(item, line, key) for item in value]
            return sorted(items, key=json.dumps) if "order" in line.get("vary", []) else items
        if isinstance(value, bool) or value is None:
            return value
        if isinstance(value, int):
            if key == "member_id" and self.many:
                return "<any member>"
            if key == "leader" and "leader" in line.get("vary", []):
                return "<leader>"
            for group, keys in NUMBER_KEYS.items():
                if key in keys:
                    if group == "ids":
                        return self.ident(value)
                    if group != "snaphash" or "snapshot" in line.get("cmd", []):
                        return f"<{group}>"
            if key == "ttl" and value > 0:
                return "<ttl>"
            return value
        if isinstance(value, str):
            if key in TIME_KEYS:
                return "<time>"
            if key in BYTES_KEYS and "cmd" in line:
                try:
                    return "bytes:" + self.text(base64.b64decode(value, validate=True).decode("utf-8"), line)
                except ValueError:
                    pass
            return self.text(value, line)
        return value

    def protobuf(self, raw: bytes) -> list[tuple[int, object]]:
        """Decodes a message without its schema. Large numbers are IDs; field 4 of a header is the term."""
        fields: list[tuple[int, object]] = []
        position = 0
        while position < len(raw):
            tag, position = varint(raw, position)
            number, kind = tag >> 3, tag & 7
            if number == 0:
                raise ValueError("field 0")
            if kind == 0:
                value, position = varint(raw, position)
                fields.append((number, value))
            elif kind == 2:
                length, position = varint(raw, position)
                if position + length > len(raw):
                    raise ValueError("too long")
                chunk, position = raw[position : position + length], position + length
                try:
                    fields.append((number, self.protobuf(chunk) if chunk else ""))
                except NOT_PROTOBUF:
                    text = chunk.decode("utf-8", "replace")
                    fields.append((number, re.sub(r"\b127\.0\.0\.1:(\d+)", self.port, text)))
            else:
                raise ValueError("wire type")
        numbers = [v for n, v in fields if isinstance(v, int) and n <= 4]
        header = 0 < len(numbers) == len(fields) and numbers[0] > 2**32
        return [
            (
                n,
                "<raft>"
                if header and n == 4
                else "<any member>"
                if header and n == 2 and self.many
                else self.ident(v)
                if isinstance(v, int)
                else v,
            )
            for n, v in fields
        ]

    def output(self, text: str, encoding: str | None, line: Line) -> object:
        if encoding == "base64" or (
            "protobuf" in line.get("cmd", []) and text and not text.startswith("Error")
        ):
            raw = base64.b64decode(text) if encoding == "base64" else text.encode()
            try:
                fields = self.protobuf(raw)
                return sorted(fields, key=json.dumps) if "order" in line.get("vary", []) else fields
            except NOT_PROTOBUF:
                return text
        try:
            documents = (
                [json.loads(part) for part in text.splitlines()]
                if text.strip().startswith(("{", "["))
                else None
            )
        except ValueError:
            documents = None
        if documents is not None:
            return [self.json(document, line) for document in documents]
        masked = self.text(text, line)
        return "\n".join(sorted(masked.splitlines())) if "order" in line.get("vary", []) else masked


def varint(raw: bytes, position: int) -> tuple[int, int]:
    value = shift = 0
    while True:
        byte = raw[position]
        value |= (byte & 127) << shift
        position, shift = position + 1, shift + 7
        if byte < 128:
            return value, position
        if shift > 63:
            raise ValueError("varint")


def unsorted_listing(line: Line) -> bool:
    """Whether the command lists its items in an arbitrary order."""
    command = line.get("cmd", [])
    if "ls" in command and "--sort" not in command and line.get("env", {}).get("ETCDCTL_API") == "2":
        return True
    return "member" in command  # sorted by id, and the id of an added member is a hash of the time


def view(line: Line, masker: Masker) -> dict[str, object]:
    """The parts of a step that are compared."""
    line = line.copy()
    if unsorted_listing(line):
        line["vary"] = [*line.get("vary", []), "order"]
    if "method" in line:
        return {
            "status": line["status"],
            "ended_by": line.get("ended_by"),
            "headers": {
                name.lower(): "<raft>" if name.lower().startswith("x-raft") else masker.text(value, line)
                for name, value in sorted((line.get("headers") or {}).items())
                if name.lower() not in IGNORED_HEADERS
            },
            "body": masker.output(line["body"], line.get("body_encoding"), line),
        }
    stderr = [row for row in line["stderr"].splitlines() if not LOG_LINE.match(row)]
    log = [row for row in line["stderr"].splitlines() if LOG_LINE.match(row)]
    stdout = masker.output(line["stdout"], line.get("stdout_encoding"), line)
    if "stdout" in line.get("abridged", []):
        assert isinstance(stdout, str)
        stdout = [row.strip() for row in stdout.splitlines() if row.strip()]
    shown = {"exit": line["exit"], "killed_by": line.get("killed_by"), "stdout": stdout}
    errors = masker.text("\n".join(stderr), line)
    if "order" in line.get("vary", []):
        errors = "\n".join(sorted(errors.splitlines()))
    if "stderr" not in line.get("vary", []):
        shown["stderr"] = errors
    # The log is not compared, but its IDs are numbered, so later steps must print the same ones.
    masker.text("\n".join(log), line)
    return shown


def agree(want: dict[str, object], got: dict[str, object], line: Line) -> bool:
    """A crash of the reference is matched by any failure."""
    if "panic: " in line.get("stderr", "") and line["exit"] == 2:
        return got["exit"] not in (0, None) or got["killed_by"] is not None
    return want == got


def load(directory: Path) -> dict[str, dict[int, Line]]:
    """The recorded lines, by case and step."""
    cases: dict[str, dict[int, Line]] = {}
    for file in sorted(directory.glob("*.jsonl")):
        for text in file.read_bytes().splitlines():
            line: Line = json.loads(text)
            cases.setdefault(line["case"], {})[line["step"]] = line
    return cases


def masker_of(steps: dict[int, Line]) -> Masker:
    return Masker(next(iter(steps.values()))["server_setup"] if steps else {})


def print_difference(line: Line, expected: object, actual: object) -> None:
    what = " ".join(line["cmd"]) if "cmd" in line else f"{line['method']} {line['url']}"
    print(f"--- {line['case']} step {line['step']}: {what}"[:200])
    before = json.dumps(expected, indent=1, ensure_ascii=False).splitlines()
    after = json.dumps(actual, indent=1, ensure_ascii=False).splitlines()
    for row in difflib.unified_diff(before, after, "want", "got", lineterm="", n=1):
        print("   ", row[:300])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("want", type=Path, help="the reference recordings")
    parser.add_argument("got", type=Path, help="the recordings to check")
    options = parser.parse_args()
    want, got = load(options.want), load(options.got)
    passed = failed = 0
    for case, steps in want.items():
        others = got.get(case, {})
        mask_want, mask_got = masker_of(steps), masker_of(others)
        for number, line in steps.items():
            other = others.get(number)
            expected = view(line, mask_want)
            actual = view(other, mask_got) if other else None
            if actual is not None and agree(expected, actual, line):
                passed += 1
            else:
                failed += 1
                print_difference(line, expected, actual or "missing")
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
