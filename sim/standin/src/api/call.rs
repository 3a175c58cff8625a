//! One request with its route and meaning, and the choice of its response.

use std::net::SocketAddr;

use holdover_wire::id_name;
use serde_json::{Map, Value, json};

use crate::body::{Format, Input};
use crate::idempotency::Idempotency;
use crate::message::Response;
use crate::openapi::{Described, OpenApi};
use crate::operation::{self, Action, Operation, Style};
use crate::precondition::Preconditions;
use crate::route::Route;
use crate::store::{self, Object, Store};
use crate::write::{Basis, Change, Fate, Role, Write};
use crate::{guess, template, words};

pub(super) struct Call<'a> {
    pub(super) input: Input<'a>,
    pub(super) operation: Operation,
    pub(super) route: Option<&'a Route>,
    pub(super) route_index: Option<usize>,
    described: Option<Described<'a>>,
    /// The fields to store, without the envelope of GraphQL or JSON-RPC.
    pub(super) arguments: Value,
    /// The object that a write changes, if the request identifies one.
    pub(super) path: Option<String>,
    unix_s: i64,
}

pub(super) struct Reply {
    pub(super) response: Response,
    /// The body, if a route or the description has supplied it.
    pub(super) content: Value,
    pub(super) guess: Option<String>,
    pub(super) id: Value,
}

impl Reply {
    pub(super) fn certain(response: Response) -> Self {
        Self { response, content: Value::Null, guess: None, id: Value::Null }
    }

    pub(super) fn has_header(&self, name: &str) -> bool {
        self.response.headers.iter().any(|(own, _)| own.eq_ignore_ascii_case(name))
    }
}

impl<'a> Call<'a> {
    pub(super) fn new(
        input: Input<'a>,
        routes: &'a [Route],
        description: Option<&'a OpenApi>,
        store: &Store,
        unix_s: i64,
    ) -> Self {
        let own_path = store.path(&input.segments);
        // A `POST` to a queue or index that a `PUT` has created adds to it.
        let exists = store.get(&own_path).is_some()
            && (input.request.method != "POST"
                || store.path_of_id(input.segment_from_end(0)).is_some());
        let mut operation = Operation::of(&input, exists);
        let route_index = routes.iter().position(|route| route.matches(&input, &operation));
        let route = route_index.map(|index| &routes[index]);
        let declared = route.and_then(|route| route.role);
        let is_write = matches!(declared, Some(Role::Effect | Role::Update))
            || route.is_some_and(|route| route.has_precondition() || !route.webhooks.is_empty());
        if is_write && !operation.action.writes() {
            operation.action = Action::Create;
        }
        let arguments = match operation.style {
            Style::GraphQl => input.body["variables"].clone(),
            Style::JsonRpc => input.body["params"].clone(),
            Style::Rest | Style::Procedure | Style::Named => input.fields(),
        };
        let arguments = if arguments.is_object() { arguments } else { json!({}) };
        let path = match (operation.style, operation.action) {
            (_, Action::Create) => None,
            (Style::Rest, Action::Transition) => {
                let object = own_path.strip_suffix(&operation.name).unwrap_or(&own_path);
                let object = object.trim_end_matches(['/', ':']);
                let is_object = words::is_id(object) || words::is_plural(input.segment_from_end(2));
                (is_object && object.matches('/').count() > 1).then(|| object.into())
            }
            // The tags and the permissions of a key are not its content, and `x-id` names only the operation.
            (Style::Rest, _) if input.is_for_s3() => {
                let mut parts = ["tagging", "acl", "uploadId"].into_iter();
                let part = parts.find(|name| input.query.get(name).is_some());
                Some(part.map_or_else(|| own_path.clone(), |part| format!("{own_path}?{part}")))
            }
            // `DELETE /members?id=7` does not delete the collection.
            (Style::Rest, _) => {
                let mut query = input.query.clone();
                // Beside an id in the path, a `key` is a credential.
                if let Some(fields) =
                    query.as_object_mut().filter(|_| words::is_id(input.segment_from_end(0)))
                {
                    fields.retain(|name, _| !words::has_any(name, "key"));
                }
                Some([vec![own_path], operation::identity(&query)].concat().join("/"))
            }
            _ => {
                let ids = operation::identity(&arguments);
                let issued =
                    ids.first().filter(|_| ids.len() == 1).and_then(|id| store.path_of_id(id));
                // In `/contacts/batch/update`, the path has the noun.
                let noun = Some(operation.noun()).filter(|noun| !noun.is_empty());
                let noun = noun.unwrap_or_else(|| input.segment_from_end(2).into());
                let named = || format!("/{noun}/{}", ids.join("/"));
                (!ids.is_empty()).then(|| issued.cloned().unwrap_or_else(named))
            }
        };
        let described = description.and_then(|all| all.find(&input, operation.own_name()));
        Self { input, operation, route, route_index, described, arguments, path, unix_s }
    }

    /// The facts that are known before the request is carried out.
    pub(super) fn write(&self, serial: u32, peer: SocketAddr, keys: Option<&Idempotency>) -> Write {
        let Self { input, operation, .. } = self;
        let (request, action) = (input.request, operation.action);
        let adds = action == Action::Create
            || action == Action::Update && operation::is_relative(input)
            || operation.further_effect.is_some();
        let declared = self.route.and_then(|route| route.role);
        let role = match declared {
            Some(role @ (Role::Effect | Role::Update)) => role,
            None if adds && !operation::relates(input) => Role::Effect,
            None if action.writes() => Role::Update,
            _ if action == Action::Read || request.method == "GET" && !action.writes() => {
                Role::Read
            }
            _ => Role::Exempt,
        };
        let key = keys.filter(|_| action.writes()).and_then(|keys| keys.key(input));
        let mut parameters = words::leaves(&input.fields());
        parameters.extend(input.tenant());
        parameters.retain(|name, _| {
            let is_of_attempt = name.starts_with("X-Amz-")
                || name.starts_with("oauth_")
                || name == "id" && operation.style == Style::JsonRpc;
            !is_of_attempt && keys.and_then(Idempotency::field_name) != Some(name)
        });
        let mut headers = request.headers.iter().filter(|_| key.is_none());
        let ignored_key = headers.find(|(name, _)| id_name::is_key(name));
        let pattern = self.route.and_then(|route| route.pattern.label());
        let pattern = pattern.or_else(|| Some(self.described.as_ref()?.label.clone()));
        let pattern = pattern.unwrap_or_else(|| operation::general_path(&input.segments));
        let label = [&*request.method, &pattern].into_iter().chain(operation.own_name());
        if action == Action::Transition {
            parameters.entry("action".into()).or_insert_with(|| operation.name.clone());
        }
        if let Some(field) = &operation.further_effect {
            parameters.entry("also".into()).or_insert_with(|| field.clone());
        }
        let basis = if declared.is_some() {
            Basis::Declared
        } else if role == Role::Effect || operation.is_promised(input) {
            Basis::Promised
        } else {
            Basis::Guessed
        };
        Write {
            serial,
            peer,
            unix_s: self.unix_s,
            operation: label.collect::<Vec<_>>().join(" "),
            method: request.method.clone(),
            path: format!("/{}", input.segments.join("/")),
            parameters,
            ignored_key: ignored_key.cloned(),
            key,
            is_conditional: request.header("If-Match").is_some(),
            role,
            basis,
            route: self.route.map(|route| route.request.clone()),
            fate: Fate::Landed,
            change: match action {
                _ if adds => Change::Adds,
                Action::Replace => Change::Replaces,
                Action::Delete => Change::Deletes,
                _ => Change::Merges,
            },
            object: self.path.clone(),
            issued: None,
            reverses: operation.reverses(input),
            invites_payment: false,
            preconditions: self.preconditions(),
        }
    }

    fn preconditions(&self) -> Preconditions {
        let fence = self.route.and_then(|route| route.fence.as_ref());
        let version = self.route.and_then(|route| route.version.as_ref());
        let fenced = fence.and_then(|fence| match &fence.by {
            Some(by) => {
                let variables = self.variables(None, &[]);
                let render = |text: String| template::render(&text.into(), &variables);
                let by_template = by.as_str().into();
                let mut names = template::placeholders(&by_template).into_iter();
                // Without its name, a resource would share the epochs of all others.
                let is_named = names.all(|name| !render(format!("${{{name}}}")).is_null());
                is_named.then(|| words::text(&render(by.clone())))
            }
            None => Some(
                self.path.clone().unwrap_or_else(|| format!("/{}", self.input.segments.join("/"))),
            ),
        });
        Preconditions { fenced, ..Preconditions::read(&self.input, fence, version) }
    }

    /// Whether the request counts as an effect if its object is new.
    pub(super) fn creates(&self, role: Role) -> bool {
        match self.operation.action {
            Action::Create => role == Role::Effect,
            Action::Replace => true,
            _ => self.operation.name == "PutItem",
        }
    }

    /// An object before its first write.
    pub(super) fn blank(&self, number: u32) -> Object {
        let own_id = self.path.as_ref().and_then(|path| path.rsplit('/').next());
        let mut fields = json!({ "id": own_id.map_or_else(|| number.to_string(), Into::into) });
        if self.operation.style == Style::Procedure && self.operation.name.contains('.') {
            // Slack's name for the id of a message.
            fields["ts"] = format!("1{number}.000100").into();
        }
        Object { number, fields, ..Object::default() }
    }

    /// Whether the user or the description says what an object that was never written looks like.
    pub(super) fn presumes_object(&self) -> bool {
        let has_response = |route: &Route| {
            route.response.is_some() || route.status.is_some() || !route.stream.is_empty()
        };
        self.route.is_some_and(has_response) || self.described.is_some()
    }

    /// Whether the path is that of a file. Clients check for one before they upload it.
    pub(super) fn names_file(&self) -> bool {
        self.input.segments.last().is_some_and(|last| last.contains('.'))
            || self.input.request.method == "HEAD" && self.input.segments.len() > 1
    }

    /// The response about an `object`, or else about a list of `items`.
    pub(super) fn reply(&self, object: Option<&Object>, items: &[Value]) -> Reply {
        let Self { input, operation, route, .. } = self;
        let variables = self.variables(object, items);
        let template = route.and_then(|route| route.response.as_ref());
        let mut content = template.map(|template| template::render(template, &variables));
        if let (Some(content @ Value::Object(_)), Some(object)) = (&mut content, object)
            && operation.action == Action::Read
            && object.updates.is_object()
        {
            store::merge(content, &object.updates);
        }
        let described = self.described.as_ref();
        let content = content.or_else(|| described?.body(operation.action, object, items));
        let is_created = operation.action == Action::Create
            && operation.style == Style::Rest
            && input.format == Format::Json
            && input.request.method == "POST"
            && words::is_plural(&operation.name);
        let status = described.map(|one| one.status).filter(|it| *it != 204 || template.is_none());
        let status = status.unwrap_or(if is_created { 201 } else { 200 });
        let upload = object.and_then(|object| object.upload.as_ref()).filter(|_| content.is_none());
        let fields = object.map(|object| &object.fields);
        let body = content.clone().unwrap_or_else(|| guess::body(input, operation, fields, items));
        let mut is_guess = template.is_none() && route.is_none_or(|route| route.stream.is_empty());
        let mut response = match upload {
            Some((content_type, bytes)) if operation.action == Action::Read => {
                is_guess = false;
                let mut response = Response::new(status, content_type, bytes.clone());
                if let Some(encoding) = object.and_then(|object| object.encoding.as_ref()) {
                    response.set_header("Content-Encoding", encoding);
                }
                response
            }
            // An S3 client takes any body that is not XML for an error.
            _ if content.is_none()
                && input.request.header("X-Amz-Content-SHA256").is_some()
                && operation.style == Style::Rest =>
            {
                Response::of(status, &"".into())
            }
            _ => Response::of(status, &body),
        };
        if operation.action == Action::Read || object.is_some() {
            response.set_header("ETag", &store::etag(object.map_or(0, |object| object.version)));
        }
        if let Some(route) = route {
            route.finish(&mut response, &variables);
        }
        let guess = is_guess.then(|| words::text(&guess::without_credentials("", &body)));
        let id = body.get("id").unwrap_or(&variables["id"]).clone();
        Reply { response, content: content.unwrap_or_default(), guess, id }
    }

    fn path_parameters(&self) -> Map<String, Value> {
        self.route.and_then(|route| route.pattern.matches(&self.input.segments)).unwrap_or_default()
    }

    pub(super) fn variables(&self, object: Option<&Object>, items: &[Value]) -> Value {
        if self.route.is_none() {
            return Value::Null;
        }
        let number = object.map_or(0, |object| object.number);
        let is_named_by_client = |id: &&str| {
            self.operation.action != Action::Create && !words::numbers(id).any(|own| own == number)
        };
        let name =
            object.and_then(|object| object.fields["id"].as_str()).filter(is_named_by_client);
        let headers = self.input.request.headers.iter();
        json!({
            "id": name.map_or_else(|| number.to_string(), Into::into),
            "number": number,
            "now": self.unix_s,
            "time": jiff::Timestamp::from_second(self.unix_s).unwrap_or_default().to_string(),
            "items": items,
            "object": object.map(|object| &object.fields),
            "body": self.input.body,
            "query": self.input.query,
            "path": self.path_parameters(),
            "header": headers.map(|(name, value)| (name.to_lowercase(), &**value)).collect::<Value>(),
        })
    }

    /// The bodies of the route's webhooks, after a write has left this object.
    pub(super) fn webhooks(&self, object: &Object) -> Vec<Value> {
        let variables = self.variables(Some(object), &[]);
        let templates = self.route.iter().flat_map(|route| &route.webhooks);
        templates.map(|body| template::render(body, &variables)).collect()
    }

    /// The name and the fields of the route's event.
    pub(super) fn event(
        &self,
        write: &Write,
        reply: &Reply,
    ) -> Option<(String, Map<String, Value>)> {
        let name = self.route?.event.clone()?;
        let mut fields = Map::from_iter([("id".to_owned(), reply.id.clone())]);
        fields.extend(write.key.clone().map(|key| ("idempotency_key".to_owned(), key.into())));
        fields.extend(self.path_parameters());
        fields.extend(self.arguments.as_object()?.clone());
        Some((name, fields))
    }
}
