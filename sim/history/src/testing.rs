//! Writes histories by hand. `user` is the client, `db` a database, and `api` and `backup` are stand-ins.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use holdover_standin::{Api, Definition, Now, Route, WebhookStyle};
use holdover_wire::{Access, Cell, Cells, Change, Request, ResponseClass, postgres};

use crate::rows::{Column, Extent, Table};
use crate::{
    Baseline, Delivery, History, Host, HostKind, Kind, Observed, Operation, OutsideWrite, Reply,
    Store,
};

const STEP_NS: u64 = 1_000_000;

/// What the network does to a call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Link {
    Works,
    LosesRequest,
    LosesResponse,
}

#[derive(Default)]
pub(crate) struct Script {
    observed: Observed,
    routes: Vec<Route>,
    apis: BTreeMap<String, Api>,
    sites: Vec<(String, String)>,
}

pub(crate) fn host(name: &str) -> Host {
    let kind = match name {
        "user" => HostKind::Client,
        "api" | "backup" => HostKind::StandIn,
        _ => HostKind::Server,
    };
    Host { name: name.into(), role: name.into(), kind }
}

/// Each word after a `|` or in a response is a cell, and `column=value` a named one. A `/` between spaces ends a row.
/// A connection has one call.
fn literal_cells(requests: &[&[u8]], response: &[u8]) -> Vec<Cells> {
    let cell = |word: &str| match word.split_once('=') {
        Some((column, value)) => Cell::new(Some(column), value),
        None => Cell::new(None, word),
    };
    let row = |text: &str| text.split_whitespace().map(cell).collect();
    let [statement] = requests else { panic!("literal statements cannot share a connection") };
    let statement = String::from_utf8_lossy(statement);
    let values: Vec<_> = row(statement.split_once('|').unwrap_or_default().1);
    let mut cells = Cells::default();
    if statement.to_uppercase().starts_with("INSERT") {
        cells.written.push(values);
    } else {
        let (head, _) = statement.split_once('|').unwrap_or_default();
        let is_set = |cell: &Cell| {
            cell.column.as_ref().is_some_and(|column| head.contains(&format!("SET {column} ")))
        };
        let (set, conditions): (Vec<_>, _) = values.into_iter().partition(is_set);
        cells.conditions = conditions;
        if !set.is_empty() {
            cells.written.push(set);
        }
    }
    if !response.is_empty() && !response.starts_with(b"HTTP/") {
        cells.returned.extend(String::from_utf8_lossy(response).split(" / ").map(row));
    }
    vec![cells]
}

impl Script {
    pub(crate) fn with_routes(routes: &[Route]) -> Self {
        Self { routes: routes.into(), ..Self::default() }
    }

    fn tick(&mut self) -> u64 {
        self.observed.end_ns += STEP_NS;
        self.observed.end_ns
    }

    pub(crate) fn wait(&mut self, seconds: u64) {
        self.observed.end_ns += seconds * 1_000_000_000;
    }

    fn send(&mut self, [from, to]: [&str; 2], request: Request, data: String) -> usize {
        let key = (from.to_owned(), format!("{} {}", request.text, request.shape));
        if !self.sites.contains(&key) {
            self.sites.push(key.clone());
        }
        let index = self.observed.operations.len();
        let at_ns = self.tick();
        self.observed.operations.push(Operation {
            site: self.sites.iter().position(|site| *site == key).unwrap(),
            kind: Kind::Call,
            host: host(from),
            peer: Some(host(to)),
            is_work: true,
            writes: request.writes,
            request: Some(Arc::new(request)),
            access: None,
            is_idle: false,
            webhook: None,
            at_ns,
            answered_ns: None,
            thread: None,
            responder: None,
            sent: vec![data.into()],
            returned: Vec::new(),
            delivery: Delivery { connection: index, packet: Some(1), ..Delivery::default() },
        });
        index
    }

    fn answer(&mut self, index: usize, class: ResponseClass, body: &str, link: Link) {
        let at_ns = self.tick();
        let call = &mut self.observed.operations[index];
        call.delivery.arrived_ns = Some(call.at_ns + 1);
        call.answered_ns = Some(at_ns);
        call.is_idle = class == ResponseClass::Empty;
        call.returned = vec![format!("HTTP/1.1 200 OK\r\n\r\n{body}").into()];
        call.delivery.served = Some(class.clone());
        call.delivery.reply =
            (link == Link::Works).then(|| Reply { at_ns, class, kind: "200".into() });
    }

    /// `text` is a method, a path and a body.
    fn send_http(&mut self, ends: [&str; 2], text: &str) -> (usize, holdover_standin::Request) {
        let mut parts = text.splitn(3, ' ');
        let [method, path, body] = std::array::from_fn(|_| parts.next().unwrap_or_default());
        let mut request =
            Request::new(format!("{method} {}", path.replace(char::is_numeric, "")), false);
        request.writes = method != "GET";
        let length = if body.is_empty() {
            String::new()
        } else {
            format!("Content-Length: {}\r\n", body.len())
        };
        let index =
            self.send(ends, request, format!("{method} {path} HTTP/1.1\r\n{length}\r\n{body}"));
        let headers = vec![("Content-Type".into(), "application/json".into())];
        (
            index,
            holdover_standin::Request {
                method: method.into(),
                target: path.into(),
                headers,
                body: body.into(),
            },
        )
    }

    /// A request of `user` to `web`. `handle` returns the body of its response.
    pub(crate) fn request(
        &mut self,
        text: &str,
        link: Link,
        handle: impl FnOnce(&mut Self) -> &'static str,
    ) {
        let (index, _) = self.send_http(["user", "web"], text);
        if link != Link::LosesRequest {
            let body = handle(self);
            self.answer(index, ResponseClass::Success, body, link);
        }
    }

    /// A request between two servers. `handle` returns the body of its response.
    pub(crate) fn request_between(
        &mut self,
        ends: [&str; 2],
        text: &str,
        handle: impl FnOnce(&mut Self) -> &'static str,
    ) {
        let (index, _) = self.send_http(ends, text);
        let body = handle(self);
        self.answer(index, ResponseClass::Success, body, Link::Works);
    }

    /// A request with a header such as `Idempotency-Key: a`, or none. `handle` returns a status and a body.
    pub(crate) fn request_with(
        &mut self,
        ends: [&str; 2],
        [text, header]: [&str; 2],
        link: Link,
        handle: impl FnOnce(&mut Self) -> String,
    ) {
        let (index, _) = self.send_http(ends, text);
        if !header.is_empty() {
            let sent = &mut self.observed.operations[index].sent[0];
            *sent = String::from_utf8_lossy(sent)
                .replacen("\r\n", &format!("\r\n{header}\r\n"), 1)
                .into();
        }
        let response = handle(self);
        self.respond(index, &response);
        if link == Link::LosesResponse {
            self.observed.operations[index].delivery.reply = None;
        }
    }

    /// Makes the latest request of `user` one that holdover has sent.
    pub(crate) fn mark_as_retry(&mut self) {
        let call =
            self.observed.operations.iter_mut().rfind(|call| &*call.host.name == "user").unwrap();
        call.delivery.packet = None;
        call.delivery.is_retry = true;
    }

    /// A request that holdover sends again for `user`. `handle` returns a status and a body, or nothing if no response comes.
    pub(crate) fn retry(&mut self, text: &str, handle: impl FnOnce(&mut Self) -> &'static str) {
        let (index, _) = self.send_http(["user", "web"], text);
        self.observed.operations[index].delivery.packet = None;
        self.observed.operations[index].delivery.is_retry = true;
        let response = handle(self);
        self.respond(index, response);
    }

    /// A proxy's copy of a request of `user`.
    pub(crate) fn copy(&mut self, text: &str, handle: impl FnOnce(&mut Self) -> &'static str) {
        let index = self.observed.operations.len();
        self.retry(text, handle);
        self.observed.operations[index].delivery.is_retry = false;
    }

    /// A webhook of `api` to `web`.
    pub(crate) fn webhook(&mut self, body: &str, handle: impl FnOnce(&mut Self)) {
        let (index, _) = self.send_http(["api", "web"], &format!("POST /hooks {body}"));
        self.observed.operations[index].webhook = Some(WebhookStyle::Standard);
        handle(self);
        self.respond(index, "200");
    }

    /// A request that holdover sends in the place of `user`. `response` is a status and a body, or empty if none comes.
    pub(crate) fn contender(&mut self, text: &str, webhook: Option<WebhookStyle>, response: &str) {
        let (index, _) = self.send_http(["user", "web"], text);
        self.observed.operations[index].delivery.packet = None;
        self.observed.operations[index].webhook = webhook;
        self.respond(index, response);
    }

    fn respond(&mut self, index: usize, response: &str) {
        if let Some((status, body)) = response.split_at_checked(3) {
            let class = if status < "400" {
                ResponseClass::Success
            } else {
                ResponseClass::Error(status.into())
            };
            self.answer(index, class, body, Link::Works);
            self.observed.operations[index].returned =
                vec![format!("HTTP/1.1 {status} -\r\n\r\n{body}").into()];
        }
    }

    pub(crate) fn call(&mut self, from: &str, text: &str, link: Link) -> Option<u32> {
        self.call_to([from, "api"], text, link)
    }

    /// Returns the number of the object that the stand-in has created.
    pub(crate) fn call_to(&mut self, [from, to]: [&str; 2], text: &str, link: Link) -> Option<u32> {
        let (index, request) = self.send_http([from, to], text);
        if link == Link::LosesRequest {
            return None;
        }
        let at_ns = self.tick();
        let definition = Definition { routes: self.routes.clone(), ..Definition::default() };
        let api = self.apis.entry(to.into()).or_insert_with(|| Api::new(to, definition.into()));
        let now = Now { since_start: Duration::from_nanos(at_ns), unix_s: 1_767_225_600 };
        let answer = api.handle(&request, ([10, 0, 0, 1], 4_000).into(), now).ok().unwrap();
        self.answer(index, ResponseClass::Success, "", link);
        let write = answer.write.or(answer.answered.unwatched.map(|write| *write))?;
        let issued = write.issued;
        let mut write = OutsideWrite::new(write, to.into(), at_ns, &[]);
        write.call = Some(index);
        self.observed.writes.push(write);
        issued
    }

    /// A statement whose second word is its table, and whose values follow a `|`.
    pub(crate) fn sql(&mut self, from: &str, statement: &str, rows: usize) {
        let words: Vec<_> = statement.split(' ').collect();
        let mut request = Request::new(words[..2].join(" "), false);
        request.shape = statement.split('|').next().unwrap().into();
        request.target = words[1].into();
        request.writes = words[0] != "SELECT";
        let change = match &*words[0].to_uppercase() {
            "SELECT" => Change::Read,
            "INSERT" => Change::Add,
            "UPDATE" => Change::Set,
            "DELETE" => Change::Delete,
            "DROP" | "TRUNCATE" => Change::Clear,
            _ => Change::Unknown,
        };
        let access = Access { change, ..postgres::PROTOCOL.access.unwrap()(&request, "db".into()) };
        let index = self.send([from, "db"], request, statement.into());
        self.observed.operations[index].access = Some(access.into());
        self.observed.operations[index].delivery.store = Some(Store::Sql);
        self.observed.operations[index].delivery.decode_cells = Some(literal_cells);
        let class = if rows == 0 { ResponseClass::Empty } else { ResponseClass::Success };
        self.answer(index, class, "", Link::Works);
    }

    /// Like [`sql`](Self::sql), for a store that has keys instead of tables.
    pub(crate) fn redis(&mut self, from: &str, command: &str, results: usize) {
        self.sql(from, command, results);
        let call = self.observed.operations.last_mut().unwrap();
        call.delivery.store = Some(Store::Other);
        call.delivery.decode_cells = None;
        call.access = None;
    }

    /// A command to the Redis server `cache`, with its real bytes.
    pub(crate) fn command(&mut self, from: &str, command: &str, results: usize) {
        self.command_at(from, command, command, results);
    }

    /// Like [`command`](Self::command), at a site that the commands for other keys and values may share.
    pub(crate) fn command_at(&mut self, from: &str, site: &str, command: &str, results: usize) {
        self.redis(from, site, results);
        let words: Vec<_> =
            command.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
        let call = self.observed.operations.last_mut().unwrap();
        call.peer = Some(host("cache"));
        call.writes = !command.starts_with("GET");
        call.sent = vec![format!("*{}\r\n{}", words.len(), words.concat()).into()];
    }

    /// A script of Redis, whose keys are not known.
    pub(crate) fn redis_script(&mut self, from: &str, command: &str) {
        self.redis(from, command, 1);
        let request = self.observed.operations.last_mut().unwrap().request.as_mut().unwrap();
        Arc::make_mut(request).target.clear();
    }

    /// Sets the response to the latest call.
    pub(crate) fn returns(&mut self, data: &str) {
        self.observed.operations.last_mut().unwrap().returned = vec![data.to_owned().into()];
    }

    pub(crate) fn kill(&mut self, name: &str) {
        let at_ns = self.tick();
        self.observed.stops_ns.entry(name.into()).or_default().push(at_ns);
    }

    pub(crate) fn sync(&mut self, name: &str) {
        let at_ns = self.tick();
        self.observed.syncs_ns.entry(name.into()).or_default().push(at_ns);
    }

    pub(crate) fn history(self) -> History {
        History::new(self.observed)
    }
}

pub(crate) fn history(routes: &[Route], write: impl FnOnce(&mut Script)) -> History {
    let mut script = Script::with_routes(routes);
    write(&mut script);
    script.history()
}

pub(crate) fn baseline(routes: &[Route], write: impl Fn(&mut Script)) -> Baseline {
    Baseline::learn((0..2).map(|_| Arc::new(history(routes, &write))).collect())
}

/// `name: column column`, and then each row after a comma. `id` is a serial key, `review` waits for a person, and
/// `declined` records a failure.
pub(crate) fn table(text: &str) -> Table {
    let (name, rest) = text.split_once(": ").unwrap();
    let mut lines = rest.split(", ").map(|line| line.split(' '));
    let column = |name: &str| Column {
        name: name.into(),
        is_key: name == "id",
        is_serial: name == "id",
        waiting_values: vec!["review".into()],
        failed_values: vec!["declined".into()],
        ..Column::default()
    };
    let value = |text: &str| (text != "NULL").then(|| text.to_owned());
    Table {
        role: "db".into(),
        path: format!("app.public.{name}"),
        name: name.into(),
        partitions: vec![format!("app.public.{name}_1")],
        columns: lines.next().unwrap().map(column).collect(),
        rows: lines.map(|values| values.map(value).collect()).collect(),
        extent: Extent::Whole,
    }
}

/// A history that ends with these [tables](table).
pub(crate) fn run(tables: &[&str], write: impl FnOnce(&mut Script)) -> History {
    let mut run = history(&[], write);
    run.set_tables(tables.iter().map(|text| table(text)).collect());
    run
}
