//! Lint: the files of a crate do not import each other in a cycle.
//!
//! Any path counts as an import, whether in a `use` or in an expression. Re-exports are followed:
//! after `pub use x::Y`, a file that takes `Y` from there imports the file `x`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;
use std::{fs, iter};

/// Whether a submodule's use of an item that is defined in an enclosing module counts as an import.
#[derive(Clone, Copy, PartialEq)]
enum Parents {
    Count,
    /// A submodule is part of its parent, and may use the parent's types and constants.
    Ignore,
}

/// The source directory of each crate.
const CRATES: &[(&str, Parents)] = &[
    ("audit/src", Parents::Ignore),
    ("cli/src", Parents::Ignore),
    ("cli/src/bin/holdover", Parents::Ignore),
    ("mcp/agents/src", Parents::Ignore),
    ("mcp/src", Parents::Ignore),
    ("model/events/src", Parents::Count),
    ("model/src", Parents::Count),
    ("receipt/src", Parents::Ignore),
    ("reference/src", Parents::Ignore),
    ("sim/engine/src", Parents::Ignore),
    ("sim/harness/src", Parents::Ignore),
    ("sim/history/src", Parents::Ignore),
    ("sim/logs/src", Parents::Ignore),
    ("sim/process/src", Parents::Ignore),
    ("sim/src", Parents::Ignore),
    ("sim/standin/src", Parents::Ignore),
    ("sim/wire/src", Parents::Ignore),
    ("unchanged/src", Parents::Ignore),
];

/// The code of every module, by its path: `crate::check::cache`.
type Modules = BTreeMap<String, String>;

/// The target of every name that a `use` introduces; `None` if it is in another crate.
type Aliases = BTreeMap<String, Option<String>>;

#[test]
fn no_files_import_each_other() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut found = Vec::new();
    for (directory, parents) in CRATES {
        let mut modules = Modules::new();
        read(&root.join(directory), "crate", &mut modules);
        assert!(modules.len() > 1, "there are no modules in {directory}");
        found
            .extend(cycles(&modules, *parents).iter().map(|cycle| format!("{directory}: {cycle}")));
    }
    assert!(found.is_empty(), "move the shared items to a lower file:\n{}", found.join("\n"));
}

fn cycles_in(files: &[(&str, &str)], parents: Parents) -> Vec<String> {
    let modules = files.iter().map(|&(name, code)| (name.to_owned(), code.to_owned())).collect();
    cycles(&modules, parents).into_iter().collect()
}

#[test]
fn a_cycle_is_found_through_re_exports_and_nested_lists() {
    for root in ["mod a;\npub use c::{\n    Shared,\n};\n", "use c::Shared;"] {
        let with = |c| {
            let a = "use std::{b, c};\nuse crate::{Shared, f};";
            cycles_in(&[("crate", root), ("crate::a", a), ("crate::c", c)], Parents::Ignore)
        };
        assert!(with("use super::f;").is_empty());
        assert_eq!(with("use super::{a::{g, h}, f};"), ["a uses Shared, c uses a::g"]);
        assert_eq!(with("fn c() { super::a::g() }"), ["a uses Shared, c uses a::g"]);
    }
}

#[test]
fn a_parents_own_items_count_only_on_request() {
    let root = ("crate", "pub use other::{Foreign, x};\nstruct Own(a::A);");
    let own = [root, ("crate::a", "use super::Own;")];
    assert_eq!(cycles_in(&own, Parents::Count), ["a uses Own, crate uses a::A"]);
    assert!(cycles_in(&own, Parents::Ignore).is_empty());
    assert!(cycles_in(&[root, ("crate::a", "use super::Foreign;")], Parents::Count).is_empty());
}

/// Reads every module below a directory, without comments and unit tests.
fn read(directory: &Path, parent: &str, modules: &mut Modules) {
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        let name = match path.file_stem().unwrap().to_str().unwrap() {
            "bin" | "tests" => continue,
            "lib" | "main" | "mod" => parent.to_owned(),
            name => format!("{parent}::{name}"),
        };
        if path.is_dir() {
            read(&path, &name, modules);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).unwrap().replace("$crate", "crate");
            let code = text.lines().take_while(|line| !line.ends_with("mod tests {"));
            let code: Vec<_> = code.map(|line| line.split("//").next().unwrap()).collect();
            modules.insert(name, code.join("\n"));
        }
    }
}

/// The shortest cycle through each module that is on one.
fn cycles(modules: &Modules, parents: Parents) -> BTreeSet<String> {
    let mut aliases = Aliases::new();
    let imports: BTreeMap<_, _> =
        modules.keys().map(|name| (name.as_str(), imports(modules, name, &mut aliases))).collect();
    let shortest_cycle = |start: &&str| {
        let (mut seen, mut queue) = (BTreeSet::new(), VecDeque::from([(*start, Vec::new())]));
        while let Some((module, steps)) = queue.pop_front() {
            for path in &imports[module] {
                let Some(next) = defining_module(modules, &aliases, path) else { continue };
                let is_ignored =
                    parents == Parents::Ignore && module.starts_with(&format!("{next}::"));
                if next == module || is_ignored || !seen.insert(next) {
                    continue;
                }
                let step = format!("{module} uses {path}").replace("crate::", "");
                let mut steps = [steps.as_slice(), &[step]].concat();
                if next == *start {
                    steps.sort();
                    return Some(steps.join(", "));
                }
                queue.push_back((next, steps));
            }
        }
        None
    };
    imports.keys().filter_map(shortest_cycle).collect()
}

/// Returns the paths that a module depends on, and adds the names it introduces to `aliases`.
fn imports(modules: &Modules, module: &str, aliases: &mut Aliases) -> Vec<String> {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    let (mut body, mut declarations) = (String::new(), Vec::new());
    let mut lines = modules[module].lines();
    while let Some(line) = lines.next() {
        match line.split(' ').find(|word| !word.starts_with("pub")) {
            Some("mod") => {}
            Some("use") => {
                let mut declaration = line.to_owned();
                while !declaration.contains(';') {
                    declaration += lines.next().expect("a `use` ends with a semicolon");
                }
                declarations.push(declaration);
            }
            _ => body.extend([line, "\n"]),
        }
    }
    let mut imports = paths(modules, module, &body);
    for declaration in declarations {
        let targets = paths(modules, module, &declaration);
        if targets.is_empty() && declaration.contains("::") {
            let names = declaration
                .split([',', '}', ';'])
                .filter_map(|path| path.rsplit(is_separator).next());
            aliases.extend(names.map(|name| (format!("{module}::{name}"), None)));
        }
        for target in targets {
            let name = target.trim_end_matches("::self").rsplit("::").next().unwrap();
            // A re-export is a dependency only if the module also uses the item.
            if declaration.starts_with("use") || body.split(is_separator).any(|word| word == name) {
                imports.push(target.clone());
            }
            aliases.insert(format!("{module}::{name}"), Some(target));
        }
    }
    imports
}

/// The module that defines the item at `path`; `None` if another crate does.
fn defining_module<'a>(modules: &'a Modules, aliases: &Aliases, path: &str) -> Option<&'a str> {
    for prefix in iter::successors(Some(path), |path| Some(path.rsplit_once("::")?.0)) {
        if let Some((module, _)) = modules.get_key_value(prefix) {
            return Some(module);
        }
        if let Some(target) = aliases.get(prefix) {
            return defining_module(modules, aliases, target.as_ref()?);
        }
    }
    None
}

/// The absolute paths within its own crate that `code` mentions.
fn paths(modules: &Modules, module: &str, code: &str) -> Vec<String> {
    let (mut word, mut lists, mut paths) = (String::new(), Vec::<String>::new(), Vec::new());
    for c in code.chars().chain(['\n']) {
        if c.is_alphanumeric() || c == '_' || c == ':' {
            word.push(c);
            continue;
        }
        // Within `a::{b, c}`, each word stands for a path.
        let path = lists.last().map_or("", String::as_str).to_owned() + &word;
        let is_list = c == '{' && word.ends_with("::");
        match c {
            '{' if is_list => lists.push(path.clone()),
            '{' => lists.push(String::new()),
            '}' => drop(lists.pop()),
            _ => {}
        }
        if std::mem::take(&mut word).is_empty() || is_list {
            continue;
        }
        let Some((first, _)) = path.split_once("::") else { continue };
        if first == "crate" {
            paths.push(path);
        } else if ["self", "super"].contains(&first)
            || modules.contains_key(&format!("{module}::{first}"))
        {
            let mut name = format!("{module}::{path}").replace("::self::", "::");
            while let Some((child, rest)) = name.split_once("::super::") {
                name = format!("{}::{rest}", child.rsplit_once("::").expect("it has a parent").0);
            }
            paths.push(name);
        }
    }
    paths
}
