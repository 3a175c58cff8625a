//! The conditions that a real API puts on a write: a fence, a version and unique fields.

use std::fmt;

use crate::body::Input;
use crate::error::DefinitionError;
use crate::message::Response;
use crate::words;

/// Refuses a write whose epoch is below the highest that its resource has seen. The routes of a stand-in
/// share the epochs of a resource.
///
/// ```
/// # use holdover_standin::{Fence, Route};
/// let rule = Route::new("PUT /v1/rules/{rule}")?.fence(Fence::new("epoch").by("${path.rule}"))?;
/// # Ok::<(), holdover_standin::DefinitionError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Fence {
    pub(crate) field: String,
    pub(crate) by: Option<String>,
}

impl Fence {
    /// The epoch is an integer in this field of the body or query, or else in a header of this name.
    pub fn new(field: &str) -> Self {
        Self { field: field.into(), by: None }
    }

    /// Names the resource with [placeholders](crate::Route::response). By default it is the request's object.
    #[must_use]
    pub fn by(self, resource: &str) -> Self {
        Self { by: Some(resource.into()), ..self }
    }
}

/// Refuses a write that does not continue from the version of its object.
#[derive(Clone, Debug)]
pub struct Version {
    pub(crate) field: String,
    /// The difference between the version in a request and the stored one.
    pub(crate) lead: i128,
}

impl Version {
    /// This field of a request must be the stored version plus one.
    pub fn next(field: &str) -> Self {
        Self { field: field.into(), lead: 1 }
    }

    /// This field of a request must be the stored version, which the stand-in then increments.
    pub fn current(field: &str) -> Self {
        Self { field: field.into(), lead: 0 }
    }
}

pub(crate) fn check_field(field: &str) -> Result<(), DefinitionError> {
    if field.split('.').any(|part| part.trim().is_empty())
        || field.contains(|letter: char| letter.is_control() || "[${".contains(letter))
        || field.split('.').count() > FIELD_DEPTH_MAX
    {
        return Err(DefinitionError(format!(
            "expected the name or dotted path of a field, such as \"epoch\", not `{}`",
            field.escape_debug()
        )));
    }
    Ok(())
}

const FIELD_DEPTH_MAX: usize = 16;

/// An epoch or a version in a request.
#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub struct Counter {
    /// Its field or header.
    pub name: String,
    pub value: i128,
    /// Whether a route checks it. Otherwise only its name suggests what it is.
    pub is_enforced: bool,
}

impl Counter {
    fn declared(input: &Input<'_>, name: &str) -> Option<Self> {
        let field = input.field(name).map(words::text);
        let text = field.or_else(|| input.request.header(name).map(Into::into))?;
        Some(Self { name: name.into(), value: text.parse().ok()?, is_enforced: true })
    }

    fn guessed<'a>(
        fields: impl IntoIterator<Item = (&'a String, &'a String)>,
        is_named: fn(&str) -> bool,
    ) -> Option<Self> {
        fields.into_iter().filter(|(name, _)| is_named(name)).find_map(|(name, text)| {
            Some(Self { name: name.clone(), value: text.trim().parse().ok()?, is_enforced: false })
        })
    }
}

/// Whether a field's name suggests a fencing token. `epoch_ms` is a time.
#[doc(hidden)]
pub fn is_epoch_name(name: &str) -> bool {
    words::has_any(name, "epoch fence fencing generation")
        && !words::has_any(name, "ms millis seconds time")
}

/// Whether a field seems to hold the version of a resource.
#[doc(hidden)]
pub fn is_version_name(name: &str) -> bool {
    words::has_any(name, "version revision rev") && !words::has_any(name, "api schema sdk app")
}

/// The conditions of one write.
#[derive(Clone, Default, Debug)]
#[doc(hidden)]
pub struct Preconditions {
    pub epoch: Option<Counter>,
    pub version: Option<Counter>,
    /// The resource whose fence it must pass.
    pub fenced: Option<String>,
    /// The reason why it was refused, if a condition did not hold.
    pub unmet: Option<Unmet>,
}

impl Preconditions {
    pub(crate) fn read(
        input: &Input<'_>,
        fence: Option<&Fence>,
        version: Option<&Version>,
    ) -> Self {
        let fields = words::leaves(&input.fields());
        let headers = input.request.headers.iter().map(|(name, value)| (name, value));
        Self {
            epoch: match fence {
                Some(fence) => Counter::declared(input, &fence.field),
                None => Counter::guessed(fields.iter().chain(headers), is_epoch_name),
            },
            version: match version {
                Some(version) => Counter::declared(input, &version.field),
                None => Counter::guessed(&fields, is_version_name),
            },
            ..Self::default()
        }
    }

    /// Whether a parameter is a checked epoch or version. It then belongs to an attempt, and not to the data.
    pub fn enforces(&self, name: &str) -> bool {
        self.epoch.iter().chain(&self.version).any(|one| one.is_enforced && one.name == name)
    }
}

/// A condition that did not hold.
#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum Unmet {
    /// `If-Match` or `If-None-Match`.
    Tag,
    /// The request has no integer in this field.
    Missing(String),
    /// The request lacks a field of this template, which names the fence's resource.
    Unnamed(String),
    /// The resource has seen this higher epoch.
    Fence(i128),
    /// The object has this version.
    Version(i128),
    /// Another object has the same values in these fields.
    Unique(Vec<String>),
}

impl Unmet {
    pub(crate) fn response(&self) -> Response {
        let code = match self {
            Self::Tag => {
                return Response::error(
                    412,
                    "precondition_failed",
                    "The object has another version.",
                );
            }
            Self::Missing(_) | Self::Unnamed(_) => "precondition_missing",
            Self::Fence(_) => "stale_epoch",
            Self::Version(_) => "version_conflict",
            Self::Unique(_) => "already_exists",
        };
        Response::error(409, code, &format!("The write was refused, because {self}."))
    }
}

impl fmt::Display for Unmet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tag => write!(f, "the object has another ETag"),
            Self::Missing(field) => write!(f, "it has no integer in {field}"),
            Self::Unnamed(by) => write!(f, "it lacks a field of {by}, which names its resource"),
            Self::Fence(highest) => write!(f, "the resource has seen the epoch {highest}"),
            Self::Version(stored) => write!(f, "the object has the version {stored}"),
            Self::Unique(fields) => write!(f, "another object has its {}", fields.join(" and ")),
        }
    }
}
