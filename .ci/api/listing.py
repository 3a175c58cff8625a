"""The public API as lines of the form `SUBJECT | FACT`, and the comparison of two such listings.

Each line states one fact that users can rely on, so an addition only adds lines and a break removes one.
For example, an exhaustive enum has a line that lists all its variants. The exception is `required`: a
trait's item may lose that line, but must not gain it.
"""

from collections import defaultdict
from collections.abc import Iterator

from syntax import Printer, enclose, number_parameters
from workspace import Item, Json, Workspace, WorkspaceError

SEPARATOR = " | "
ALIAS = "same as "
REQUIRED = "required"

# Callers cannot depend on these: all but `Drop` are unstable.
IGNORED_TRAITS = {"Drop", "Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}

Fact = tuple[str, str]


def parse(text: str) -> set[Fact]:
    """Reads a listing. Lines that start with `#` are comments."""
    lines = (line.partition(SEPARATOR) for line in text.splitlines() if line and not line.startswith("#"))
    return {(subject, fact) for subject, _, fact in lines}


def render(facts: set[Fact]) -> str:
    """Writes a listing."""
    return "".join(f"{subject}{SEPARATOR}{fact}\n" for subject, fact in sorted(facts))


def breaks(released: set[Fact], current: set[Fact]) -> list[str]:
    """Describes each break, with the lines that have replaced the released one."""
    added = sorted(current - released)
    traits = {subject for subject, fact in released if fact.startswith(("trait", "unsafe trait"))}
    found = [
        f"{subject}\n  now: required of every implementation"
        for subject, fact in added
        if fact == REQUIRED and subject.rpartition("::")[0] in traits
    ]
    for subject, fact in sorted(released - current):
        if fact != REQUIRED:
            replacements = [new for other, new in added if other == subject and new[:4] == fact[:4]]
            found.append(f"{subject}\n  was: {fact}" + "".join(f"\n  now: {new}" for new in replacements or ["absent"]))
    return found


def next_baseline(workspace: Workspace, released: set[Fact]) -> set[Fact]:
    """Returns what a release promises: the earlier promises, and its API without the exempt items."""
    kept = released & Lister(workspace, released).facts()
    return kept | Lister(workspace, released, omit_exempt=True).facts()


class Lister:
    """Lists a workspace. An item with several paths keeps the one under which `released` describes it."""

    def __init__(self, workspace: Workspace, released: set[Fact], omit_exempt: bool = False) -> None:
        self.workspace = workspace
        self.omit_exempt = omit_exempt
        self.described = {subject for subject, fact in released if fact != "mod" and not fact.startswith(ALIAS)}
        self.paths: dict[Item, list[str]] = defaultdict(list)
        self.all_paths: dict[Item, list[str]] = defaultdict(list)
        for path, export in workspace.public_paths():
            self.all_paths[export.item].append(path)
            if not (omit_exempt and export.is_exempt):
                self.paths[export.item].append(path)
        # A stable signature may name these, which does not make their members stable.
        self.omitted = self.all_paths.keys() - self.paths.keys()
        self.mentioned: set[Item] = set()

    def facts(self) -> set[Fact]:
        """Returns the listing."""
        facts = {*self._features(), *self._aliases()}
        impls = [
            (crate, item["inner"]["impl"])
            for crate, contents in self.workspace.crates.items()
            for item in contents["index"].values()
            if "impl" in item["inner"] and item["crate_id"] == 0 and not self._omits(crate, item)
        ]
        # A type without a public path is part of the API once a signature mentions it.
        listed: set[Item] = set()
        pending = {item for item in self.paths if self.workspace.is_published(item)}
        while pending:
            listed |= pending
            facts.update(fact for item in pending - self.omitted for fact in self._item(item))
            facts.update(fact for crate, impl in impls for fact in self._impl(crate, impl, listed))
            pending = self.mentioned - listed
        return {(subject, number_parameters(fact)) for subject, fact in facts}

    def _omits(self, crate: str, data: Json) -> bool:
        return self.omit_exempt and self.workspace.is_exempt(Item(crate, data["id"]))

    def _name(self, item: Item) -> str:
        if not self.workspace.is_published(item):
            # Deeper modules are usually private, and change between versions of a dependency.
            crate, *modules = self.workspace.summary(item)["path"]
            return "::".join(["std" if crate in ("core", "alloc") else crate, *modules[:-1][:1], *modules[-1:]])
        self.mentioned.add(item)
        unnameable = f"{item.crate}::(private)::{self.workspace.data(item)['name']}"
        paths = sorted(self.all_paths[item], key=lambda path: (path.split("::")[0] != item.crate, len(path), path))
        return min([*paths, unnameable], key=lambda path: (path not in self.described, path not in self.paths.get(item, [])))

    def _printer(self, crate: str, self_type: str = "Self") -> Printer:
        return Printer(lambda item_id: self._name(self.workspace.resolve(crate, item_id)), self_type)

    def _features(self) -> Iterator[Fact]:
        for crate, features in self.workspace.features.items():
            yield crate, "crate"
            for feature, enabled in features.items():
                yield crate, f"feature {feature}"
                yield from ((crate, f"feature {feature} enables {other}") for other in enabled if other in features)

    def _aliases(self) -> Iterator[Fact]:
        for item, paths in self.paths.items():
            # A re-exported module may be replaced by one with the same contents.
            if self.workspace.is_published(item) and self.workspace.kind(item) == "module":
                yield from ((path, "mod") for path in paths)
            else:
                name = self._name(item)
                yield from ((path, ALIAS + name) for path in paths if path != name)

    def _item(self, item: Item) -> Iterator[Fact]:
        name, kind, data = self._name(item), self.workspace.kind(item), self.workspace.data(item)
        inner, printer = data["inner"][kind], self._printer(item.crate)
        match kind:
            case "module":
                pass
            case "macro" | "variant":
                yield name, kind
            case "struct" | "enum":
                yield name, kind + printer.parameters(inner["generics"]) + printer.where(inner["generics"])
                yield from self._fields(item, name) if kind == "struct" else self._variants(item, name)
            case "trait":
                yield from self._trait(item, name)
            case _:
                yield from ((name, fact) for fact in declaration(printer, data, []))

    def _variants(self, enum: Item, name: str) -> Iterator[Fact]:
        data = self.workspace.data(enum)
        variants = [Item(enum.crate, one) for one in data["inner"]["enum"]["variants"]]
        names = [self.workspace.data(variant)["name"] for variant in variants]
        if "non_exhaustive" not in data["attrs"]:
            # Casts and derived comparisons depend on the order.
            yield name, f"exactly the variants {', '.join(names)}"
        for variant, variant_name in zip(variants, names, strict=True):
            if "non_exhaustive" in data["attrs"] and self._omits(enum.crate, self.workspace.data(variant)):
                continue
            discriminant = self.workspace.data(variant)["inner"]["variant"]["discriminant"]
            yield f"{name}::{variant_name}", "variant" + (f" = {discriminant['value']}" if discriminant else "")
            yield from self._fields(variant, f"{name}::{variant_name}")

    def _fields(self, owner: Item, name: str) -> Iterator[Fact]:
        data = self.workspace.data(owner)
        shape = data["inner"][self.workspace.kind(owner)]["kind"]
        if isinstance(shape, str):
            ids, form = [], "no fields"
        elif "tuple" in shape:
            ids, form = shape["tuple"], "the fields ({})"
        else:
            [named] = shape.values()
            ids, form = named["fields"], "the fields {{{}}}"
        fields = [self.workspace.data(Item(owner.crate, one)) for one in ids]
        fields = [field for field in fields if field["visibility"] in ("public", "default")]
        if len(fields) == len(ids) and "non_exhaustive" not in data["attrs"]:
            yield name, "exactly " + form.format(", ".join(sorted(field["name"] for field in fields)))
        else:
            fields = [field for field in fields if not self._omits(owner.crate, field)]
        printer = self._printer(owner.crate)
        # The prefix ties the parameters in a field's type to their positions.
        generics = data["inner"].get("struct", {}).get("generics")
        prefix = printer.parameters(generics) if generics else ""
        for field in fields:
            yield f"{name}.{field['name']}", f"field{prefix}: {printer.type(field['inner']['struct_field'])}"

    def _trait(self, item: Item, name: str) -> Iterator[Fact]:
        trait, printer = self.workspace.data(item)["inner"]["trait"], self._printer(item.crate)
        head = "unsafe " * trait["is_unsafe"] + "trait" + printer.parameters(trait["generics"])
        yield name, head + enclose(": ", sorted(map(printer.bound, trait["bounds"]))) + printer.where(trait["generics"])
        if trait["is_dyn_compatible"]:
            yield name, "dyn compatible"
        for member in (self.workspace.data(Item(item.crate, one)) for one in trait["items"]):
            subject, [inner] = f"{name}::{member['name']}", member["inner"].values()
            default = next(inner[key] for key in ("has_body", "value", "type") if key in inner)
            if default and self._omits(item.crate, member):
                continue
            yield from ((subject, fact) for fact in declaration(printer, member, []))
            if not default:
                yield subject, REQUIRED

    def _impl(self, crate: str, impl: Json, listed: set[Item]) -> Iterator[Fact]:
        trait, generics = impl["trait"], impl["generics"]
        if impl["blanket_impl"] or impl["is_negative"] or (trait and trait["path"].split("::")[-1] in IGNORED_TRAITS):
            return
        named = [self.workspace.resolve(crate, one) for one in references([impl["for"], trait])]
        published = [item for item in named if self.workspace.is_published(item)]
        if self.omitted.issuperset(published) or not listed.issuperset(published):
            return
        self_type = self._printer(crate).type(impl["for"])
        subject, printer = self._name(published[0]), self._printer(crate, self_type)
        members = [self.workspace.data(Item(crate, one)) for one in impl["items"]]
        if trait:
            head = f"impl {printer.path(trait)} for {self_type}"
            yield subject, head + printer.where(generics)
            for member in members:
                if associated := member["inner"].get("assoc_type"):
                    yield subject, f"{head} has {member['name']} = {printer.type(associated['type'])}"
            return
        scope = "" if self_type == subject else f" in {self_type}"
        for member in members:
            if member["visibility"] == "public" and not self._omits(crate, member):
                yield from ((f"{subject}::{member['name']}", fact + scope) for fact in declaration(printer, member, [generics]))


def declaration(printer: Printer, item: Json, outer_generics: list[Json]) -> Iterator[str]:
    """Describes a function, constant, static or type alias, at module level or associated."""
    [(kind, inner)] = item["inner"].items()
    match kind:
        case "function":
            head = f"{printer.qualifiers(inner)}fn{printer.parameters(inner['generics'])}"
            yield head + printer.signature(inner["sig"]) + printer.where(*outer_generics, inner["generics"])
            if inner["header"]["is_const"]:
                yield "callable in constants"
        case "constant" | "assoc_const":
            yield f"const: {printer.type(inner['type'])}"
        case "static":
            yield f"static{' mut' * inner['is_mutable']}: {printer.type(inner['type'])}"
        case "type_alias":
            yield f"type{printer.parameters(inner['generics'])} = {printer.type(inner['type'])}"
        case "assoc_type":
            bounds = enclose(": ", sorted(map(printer.bound, inner["bounds"])))
            yield f"type{printer.parameters(inner['generics'])}{bounds}{printer.where(inner['generics'])}"
        case _:
            raise WorkspaceError(f"cannot list {item['name']}, an item of kind {kind}")


def references(node: Json) -> Iterator[int]:
    """Yields the id of every type and trait that a node names, outermost first."""
    if isinstance(node, dict):
        if "id" in node:
            yield node["id"]
        node = list(node.values())
    if isinstance(node, list):
        for child in node:
            yield from references(child)
