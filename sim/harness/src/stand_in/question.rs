//! Questions: the runs that only a guess makes acceptable, and the lines that settle each.

use holdover_history::rules::Doubt;
use holdover_history::rules::rows::given_up::ANY_VALUE;
use serde::{Deserialize, Serialize};

use crate::interface::Interface;

/// A question about one operation of a stand-in, or about a table or column of a database.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Question {
    pub(crate) doubt: Doubt,
    /// The rule that the run breaks if the guess is wrong.
    pub(crate) rule: String,
    /// The request of the route that the user has written for it, if any.
    pub(crate) route: Option<String>,
    /// The `site` of a known failure that would accept it.
    pub(crate) site: Option<String>,
    /// The faults of the run, in the past tense.
    pub(crate) faults: Vec<String>,
    pub(crate) evidence: String,
    /// The state that it is about, if it asks whether one records a failure or waits for a person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) state: Option<FailedState>,
    /// The run's test, if the system has several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) test: Option<String>,
}

/// A column, such as `orders.state`, and one of its values.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct FailedState {
    pub(crate) column: String,
    pub(crate) value: String,
}

impl FailedState {
    /// The setting that declares it, which has one name in a system file and one in Rust.
    pub(crate) fn line(&self, [key, method]: [&str; 2], interface: Interface) -> String {
        let Self { column, value } = self;
        if interface.is_file() {
            format!("{key} = {{ {} = [{value:?}] }}", toml::Value::from(&**column))
        } else {
            format!(".{method}({column:?}, [{value:?}])")
        }
    }
}

/// The line of a route that declares its class, in a system file and in Rust.
struct Class(&'static str, &'static str);

const EFFECT: Class = Class("effect = true", ".effect(true)");
const NO_EFFECT: Class = Class("effect = false", ".effect(false)");
const REPEATABLE: Class = Class("repeatable = true", ".repeatable()");

impl Question {
    /// The question itself. "Yes" means that the run is right.
    pub(crate) fn text(&self, host: &str, operation: &str) -> String {
        let request = format!("`{operation}` to {host}");
        match self.doubt {
            Doubt::Update => format!(
                "Is it harmless to repeat {request}? Only its name suggests that it sets a state."
            ),
            Doubt::NoEffect => {
                format!("Does {request} change nothing? Only its name and fields suggest that.")
            }
            Doubt::Reversal => {
                format!("Does {request} take the earlier effect back? Only its name suggests that.")
            }
            Doubt::OtherEffect => format!(
                "Is the extra {request} intended, as an apology would be? It differs from the usual one."
            ),
            Doubt::Notice => format!(
                "May {request} accompany the other effect? Only faults cause it, and both name the same order."
            ),
            Doubt::Bookkeeping => {
                format!("May this field of {request} differ after a fault, as a version does?")
            }
            Doubt::Rows => format!("May `{operation}` on {host} differ like this after a fault?"),
            Doubt::Race | Doubt::RaceResult => {
                format!("May `{operation}` on {host} end like this after a race?")
            }
            Doubt::FailedState => match &self.state {
                Some(FailedState { column, value }) if value != ANY_VALUE => {
                    format!(
                        "Does `{column} = {value}` on {host} mean that the work has failed for good?"
                    )
                }
                Some(FailedState { column, .. }) => {
                    format!(
                        "Does a value in `{column}` on {host} mean that the work has failed for good?"
                    )
                }
                None => format!(
                    "Does this row of `{operation}` on {host} mean that the work has failed for good?"
                ),
            },
            Doubt::Waiting => format!(
                "Does this row of `{operation}` on {host} wait for a person, who finds out that the effect has landed?"
            ),
            Doubt::Uncompensated => format!(
                "May the effect stay after `{operation}` on {host} has given up the rest of its work?"
            ),
            Doubt::LateWork => format!(
                "Does {request} follow later? The run stops before the tests' clean-up, and waits only a few minutes."
            ),
            Doubt::Conflict => format!(
                "May a retry get a conflict, while its row of `{operation}` on {host} stays unfinished?"
            ),
            Doubt::Owner => format!(
                "Does the missing {request} belong to the work that has failed? No id shows whose it is."
            ),
            Doubt::OtherCall => format!(
                "Can another call rightly change how often {request} is sent? No fault-free order that was tried shows that."
            ),
            Doubt::Substitute => format!(
                "Does another request take the place of the missing {request}? Only faults cause it, and it names no call."
            ),
            Doubt::LateWrite => {
                format!("May a replaced worker change `{operation}` on {host} like this?")
            }
            Doubt::SharedId => format!(
                "May these two requests {request} have one id? They may be one intent, or {host} may keep them apart."
            ),
            Doubt::NewId => format!(
                "Is the extra {request} harmless? It looks like a second attempt, but has a new id."
            ),
            Doubt::NewResult => format!(
                "Has the second {request} had no effect? It has the id of the first, but its response has another number."
            ),
            Doubt::ChangedPayload => format!(
                "May {request} succeed with a used id and this other payload? The change may be no part of the intent."
            ),
            Doubt::RefusedRetry => format!(
                "May the retry of {request} be refused? The first attempt has taken effect, but its sender has no result."
            ),
            Doubt::EachHost => format!("Is each of these hosts meant to send {request}?"),
            Doubt::Unrecorded | Doubt::Lagging => format!(
                "May `{operation}` on {host} lag behind an effect that has landed? Only a retry would mend it."
            ),
            Doubt::UnreadStore => format!(
                "Is the failure of {request} recorded? Its sender then wrote to an ignored column, or to a file or a store that holdover cannot read."
            ),
        }
    }

    /// The lines that let the run pass.
    pub(crate) fn if_yes(&self, host: &str, operation: &str, interface: Interface) -> String {
        if let Some(state) = &self.state {
            let setting = if self.doubt == Doubt::Waiting {
                ["needs-operator", "needs_operator"]
            } else {
                ["failed-states", "failed_states"]
            };
            let line = state.line(setting, interface);
            if !interface.is_file() {
                return line;
            }
            return format!(
                "# Add this line to [hosts.{}], or its entry to that table\n{line}",
                toml_key(host)
            );
        }
        let class = match self.doubt {
            Doubt::Update | Doubt::Bookkeeping => REPEATABLE,
            Doubt::NoEffect | Doubt::Notice => NO_EFFECT,
            // Another class would also hide the route's real duplicates.
            Doubt::Reversal
            | Doubt::OtherEffect
            | Doubt::UnreadStore
            | Doubt::Unrecorded
            | Doubt::Lagging
            | Doubt::FailedState
            | Doubt::Waiting
            | Doubt::Uncompensated
            | Doubt::LateWork
            | Doubt::Conflict
            | Doubt::RaceResult
            | Doubt::Owner
            | Doubt::OtherCall
            | Doubt::Substitute
            | Doubt::LateWrite
            | Doubt::SharedId
            | Doubt::NewId
            | Doubt::NewResult
            | Doubt::RefusedRetry
            | Doubt::ChangedPayload
            | Doubt::EachHost => {
                return self.known(interface);
            }
            Doubt::Rows | Doubt::Race if interface.is_file() => {
                let line = ignore_line(operation, interface);
                return format!(
                    "# Add this line to [hosts.{}], or its entry to that list. {}\n{line}",
                    toml_key(host),
                    ignore_warning(operation)
                );
            }
            Doubt::Rows | Doubt::Race => return ignore_line(operation, interface),
        };
        self.route_table(host, operation, &class, interface)
    }

    /// The lines that make the run fail.
    pub(crate) fn if_no(&self, host: &str, operation: &str, interface: Interface) -> String {
        match self.doubt {
            Doubt::LateWrite if interface.is_file() => {
                format!("# Add this line to [hosts.{}]\ndestination = true", toml_key(host))
            }
            Doubt::LateWrite => format!(".destination({host:?})"),
            // As an effect, the update could no longer be repeated.
            Doubt::Bookkeeping
            | Doubt::Rows
            | Doubt::Unrecorded
            | Doubt::Lagging
            | Doubt::Race
            | Doubt::RaceResult
            | Doubt::FailedState
            | Doubt::Conflict
            | Doubt::Waiting
            | Doubt::Uncompensated => {
                if interface.is_file() {
                    format!("# Add this line to [hosts.{}]\n{} = true", toml_key(host), self.rule)
                } else {
                    ".exact_data(true)".into()
                }
            }
            Doubt::SharedId
            | Doubt::NewId
            | Doubt::NewResult
            | Doubt::RefusedRetry
            | Doubt::ChangedPayload => {
                if interface.is_file() {
                    format!("# Add this line to [hosts.{}]\nsame-data = true", toml_key(host))
                } else {
                    format!(".database(Database::files({host:?}).exact_data(true))")
                }
            }
            Doubt::Update
            | Doubt::NoEffect
            | Doubt::Reversal
            | Doubt::OtherEffect
            | Doubt::Notice
            | Doubt::UnreadStore
            | Doubt::LateWork
            | Doubt::Owner
            | Doubt::OtherCall
            | Doubt::Substitute
            | Doubt::EachHost => self.route_table(host, operation, &EFFECT, interface),
        }
    }

    fn route_table(
        &self,
        host: &str,
        operation: &str,
        Class(key, method): &Class,
        interface: Interface,
    ) -> String {
        let request = self.route.as_deref().unwrap_or(operation);
        if !interface.is_file() && request == holdover_wire::smtp::MESSAGE_LABEL {
            return format!("Route::mail(){method}");
        }
        if !interface.is_file() {
            return format!("Route::new({request:?})?{method}");
        }
        let request = toml::Value::from(request);
        if self.route.is_some() {
            return format!("# Add this line to the route with request = {request}\n{key}");
        }
        format!("[[hosts.{}.routes]]\nrequest = {request}\n{key}", toml_key(host))
    }

    fn known(&self, interface: Interface) -> String {
        let rule = &self.rule;
        if !interface.is_file() {
            let site = self.site.iter().map(|site| format!(".at({site:?})"));
            return format!(
                "KnownFailure::new({rule:?}, \"It is intended.\"){}",
                site.collect::<String>()
            );
        }
        let site = self.site.iter().map(|site| format!("site = {}\n", toml::Value::from(&**site)));
        format!(
            "[[known]]\nrule = \"{rule}\"\n{}reason = \"It is intended.\"",
            site.collect::<String>()
        )
    }
}

/// The setting that leaves out a table or a column.
pub(crate) fn ignore_line(entry: &str, interface: Interface) -> String {
    if interface.is_file() {
        format!("ignore = [{}]", toml::Value::from(entry))
    } else {
        format!(".ignore({entry:?})")
    }
}

/// The price of an [`ignore_line`].
pub(crate) fn ignore_warning(entry: &str) -> String {
    format!("With `ignore`, no rule checks `{}` any more.", holdover_events::text::one_line(entry))
}

/// A host's name as a part of a table's header.
pub(crate) fn toml_key(name: &str) -> String {
    let is_bare = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    if is_bare { name.into() } else { toml::Value::from(name).to_string() }
}
