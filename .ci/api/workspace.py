"""A workspace's published library crates, as rustdoc's JSON with references resolved across crates."""

import json
import os
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = Any

FORMAT_VERSION = 57
TOOLCHAIN = "1.95"

# The backends of `--store`, whose dependencies take minutes to build.
FEATURES_WITHOUT_API = {"azure", "gcs", "s3"}

# Without private items, rustdoc omits the impls of a public type that has no public path.
RUSTDOC_FLAGS = "-Z unstable-options --output-format json --document-hidden-items --document-private-items --cap-lints allow"

HIDDEN = {"other": "#[doc(hidden)]"}

NAMESPACES = {"function": "value", "constant": "value", "static": "value", "macro": "macro"}


class WorkspaceError(Exception):
    """The workspace cannot be documented or understood."""


@dataclass(frozen=True)
class Item:
    """An item's definition, or a reference to an item of a third-party crate."""

    crate: str
    id: int


@dataclass(frozen=True)
class Export:
    """What a public path leads to, and whether any of its segments is exempt from the compatibility policy."""

    item: Item
    is_exempt: bool


class Workspace:
    """The rustdoc output and the Cargo features of each published library."""

    def __init__(self, root: Path, facade: str) -> None:
        self.facade = facade
        metadata = json.loads(cargo(root, ["metadata", "--no-deps", "--format-version=1"]))
        self.features: dict[str, dict[str, list[str]]] = {
            target["name"]: package["features"]
            for package in metadata["packages"]
            for target in package["targets"]
            if package["publish"] != [] and "lib" in target["kind"]
        }
        # Cargo takes `package/feature` for a dependency's feature if a package is its own development dependency.
        features = [
            feature
            for package in metadata["packages"]
            for feature in package["features"]
            if package["publish"] != [] and feature not in FEATURES_WITHOUT_API
        ]
        cargo(root, ["doc", "--quiet", "--workspace", "--lib", "--no-deps", f"--features={','.join(features)}"])
        output = Path(metadata["target_directory"], "doc")
        self.crates: dict[str, Json] = {
            name: json.loads((output / f"{name}.json").read_bytes()) for name in sorted(self.features)
        }
        if any(crate["format_version"] != FORMAT_VERSION for crate in self.crates.values()):
            raise WorkspaceError(f"unknown rustdoc JSON format; set RUSTUP_TOOLCHAIN to Rust {TOOLCHAIN}")
        self.definitions = {
            (summary["kind"], *summary["path"]): Item(name, int(key))
            for name, crate in self.crates.items()
            for key, summary in crate["paths"].items()
            if summary["crate_id"] == 0 and key in crate["index"]
        }

    def resolve(self, crate: str, item_id: int) -> Item:
        """Follows a reference to the published crate that defines the item."""
        summary = self.crates[crate]["paths"].get(str(item_id))
        if summary is None or summary["crate_id"] == 0 or summary["path"][0] not in self.crates:
            return Item(crate, item_id)
        definition = self.definitions.get((summary["kind"], *summary["path"]))
        if definition is None:
            raise WorkspaceError(f"{crate} refers to {'::'.join(summary['path'])}, which rustdoc did not list")
        return definition

    def is_published(self, item: Item) -> bool:
        """Returns whether a published crate defines the item."""
        data = self.crates[item.crate]["index"].get(str(item.id))
        return data is not None and data["crate_id"] == 0

    def data(self, item: Item) -> Json:
        """Returns rustdoc's record of a published item."""
        return self.crates[item.crate]["index"][str(item.id)]

    def summary(self, item: Item) -> Json:
        """Returns the kind and the defining path of any module-level item."""
        return self.crates[item.crate]["paths"][str(item.id)]

    def kind(self, item: Item) -> str:
        """Returns a name such as `struct` or `module`."""
        if self.is_published(item):
            return str(next(iter(self.data(item)["inner"])))
        return str(self.summary(item)["kind"])

    def is_exempt(self, item: Item) -> bool:
        """Returns whether an item or a re-export only connects the crates. What the facade hides is stable."""
        return item.crate != self.facade and self.is_published(item) and HIDDEN in self.data(item)["attrs"]

    def public_paths(self) -> Iterator[tuple[str, Export]]:
        """Yields every path that a user can import, including those of hidden items."""
        for name, crate in self.crates.items():
            yield from self._paths_below(name, [Item(name, crate["root"])], False)

    def _paths_below(self, path: str, ancestors: list[Item], all_exempt: bool) -> Iterator[tuple[str, Export]]:
        for (name, _), export in self._exports(ancestors[-1], [], all_exempt).items():
            yield f"{path}::{name}", export
            item = export.item
            if self.is_published(item) and self.kind(item) == "module" and item not in ancestors:
                yield from self._paths_below(f"{path}::{name}", [*ancestors, item], export.is_exempt)

    def _exports(self, module: Item, importers: list[Item], all_exempt: bool) -> dict[tuple[str, str], Export]:
        """Returns the public items of a module, or the variants of an enum, by name and namespace."""
        named: dict[tuple[str, str], Export] = {}
        globbed: dict[tuple[str, str], Export] = {}
        contents = self.data(module)["inner"][self.kind(module)]
        for child in contents.get("items") or contents.get("variants", []):
            item = Item(module.crate, child)
            data = self.data(item)
            name, use = data["name"], data["inner"].get("use")
            if "items" in contents and data["visibility"] != "public":
                continue
            is_exempt = all_exempt or self.is_exempt(item)
            if use:
                name, item = use["name"], self.resolve(module.crate, use["id"])
            if not (use and use["is_glob"]):
                named[name, NAMESPACES.get(self.kind(item), "type")] = Export(item, is_exempt or self.is_exempt(item))
            elif not self.is_published(item):
                named["*", use["source"]] = Export(item, is_exempt)
            elif item not in importers:
                globbed |= self._exports(item, [*importers, module], is_exempt)
        return globbed | named


def cargo(root: Path, arguments: list[str]) -> bytes:
    """Runs Cargo with a rustdoc that writes JSON, and returns its output."""
    variables = {
        "RUSTDOC": str(Path(__file__).with_name("rustdoc").resolve()),
        "RUSTDOCFLAGS": RUSTDOC_FLAGS,
    }
    done = subprocess.run(["cargo", *arguments], cwd=root, env=os.environ | variables, stdout=subprocess.PIPE, check=False)
    if done.returncode != 0:
        raise WorkspaceError(f"cargo {arguments[0]} failed in {root}")
    return done.stdout
