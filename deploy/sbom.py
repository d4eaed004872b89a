"""What a program was linked from, for those who have to know: the list of its parts (CycloneDX), and the licences of others."""

import json
import re
import subprocess
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

SOURCE = Path(__file__).resolve().parent.parent
VERSION = re.search(r'^version = "(.*)"', (SOURCE / "Cargo.toml").read_text(), re.MULTILINE)[1]
LICENCE_FILE = re.compile(r"(licen[cs]e|copying|notice|copyright)([-_.].*)?", re.IGNORECASE)
# For crates without a text whose licence demands one. Whoever gets the program must learn where their source code is.
NOTICES = {
    "MPL-2.0": "These crates are used unchanged, under the Mozilla Public License 2.0, whose text is at https://mozilla.org/MPL/2.0/.\n"
    "The source code of each is at https://crates.io/crates/NAME/VERSION."
}
# Folders beside the code of C libraries. What is in them is not linked, and may have another licence.
NOT_LINKED = {"contrib", "examples", "programs", "tests"}


class Part(NamedTuple):
    ecosystem: str
    name: str
    version: str
    licence: str = ""


def crates(packages):
    """The crates of others that are linked into the programs of `packages`, with all features."""
    tree = ["tree", "--locked", "--all-features", "--edges=normal,no-proc-macro", "--prefix=none", "--format={p}|{l}"]
    listing = cargo(*tree, *(f"--package={package}" for package in packages))
    # Behind the version of a crate of this workspace stands its path.
    found = re.findall(r"^(\S+) v([^\s|]+)\|(.*?)(?: \(\*\))?$", listing, re.MULTILINE)
    return sorted({Part("cargo", name, version, licence.replace("/", " OR ")) for name, version, licence in found})


def page_parts() -> dict[Part, str]:
    """The libraries, the font and the icons of the page, each with the licence text that ends its vendored file."""
    locked = json.loads((SOURCE / "node/server/page/check/package-lock.json").read_text())["packages"]
    vendor = SOURCE / "node/server/page/web/vendor"
    parts = {}
    for file in sorted([*vendor.glob("*.js"), *vendor.glob("*.css")]):
        notices = file.read_text(encoding="utf-8").rpartition("/*!")[2].removesuffix("*/\n")
        _, *found = re.split(r"^([@a-z]\S*) (\d+\.\d+\.\d+)$", notices, flags=re.MULTILINE)
        for name, version, text in zip(found[::3], found[1::3], found[2::3], strict=True):
            parts[Part("npm", name, version, locked[f"node_modules/{name}"]["license"])] = text.strip()
    return parts


def bill(program, parts):
    """The list of `parts`, as the content of a file."""
    components = []
    for part in parts:
        component = {
            "type": "library",
            "name": part.name,
            "version": part.version,
            "purl": f"pkg:{part.ecosystem}/{quote(part.name)}@{part.version}",
        }
        components.append(component | ({"licenses": [{"expression": part.licence}]} if part.licence else {}))
    described = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "components": components,
        "metadata": {"component": {"type": "application", "name": program, "version": VERSION}},
    }
    return json.dumps(described, indent=1).encode()


def licences(parts):
    """The licences of the crates and the page's parts among `parts`: each text once, below the names of those that have it."""
    metadata = json.loads(cargo("metadata", "--locked", "--format-version=1"))
    folders = {(crate["name"], crate["version"]): Path(crate["manifest_path"]).parent for crate in metadata["packages"]}
    of_page = page_parts()
    owners = {}
    for part in parts:
        texts = []
        if part in of_page:
            texts = [of_page[part]]
        elif folder := folders.get((part.name, part.version)):
            texts = licence_texts(folder) or [NOTICES.get(part.licence, "(It comes without a text.)")]
        for text in texts:
            owners.setdefault(text, []).append(f"{part.name} {part.version}: {part.licence or 'see the text'}")
    line = "=" * 80
    return "\n".join("\n".join([line, *names, line, "", text, ""]) for text, names in owners.items()).encode()


def licence_texts(folder):
    """Also those of C libraries that a crate brings along."""
    files = sorted(file for file in folder.rglob("*") if LICENCE_FILE.fullmatch(file.name) and file.is_file())
    linked = [file for file in files if NOT_LINKED.isdisjoint(file.relative_to(folder).parts)]
    return [file.read_text(errors="replace").strip() for file in linked]


def cargo(*command):
    return subprocess.run(["cargo", *command], check=True, stdout=subprocess.PIPE, text=True, cwd=SOURCE).stdout
