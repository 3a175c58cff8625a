//! What a value or its name suggests: an id, a token or a credential.

use std::ops::Range;
use std::sync::LazyLock;

use holdover_wire::{field_name, id_name};
use regex::{Match, Regex};

/// An untraced value of this length may open a door, as the token in a link does.
const TOKEN_CHARS_MIN: usize = 20;

/// Enough for an operator or an extension beside an id, such as `neq.` or `.jpeg`.
const AFFIX_BYTES_MAX: usize = 5;

/// That of the shortest login in Base64.
const SCHEME_TOKEN_BYTES_MIN: usize = 4;

pub(super) static UUID: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new("(?i-u)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
        .expect("the pattern is a valid constant")
});

/// The characters of a generated value, including those of Base64.
pub(super) static TOKEN: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?-u)[\w.:+/=|~%-]+").expect("the pattern is a valid constant"));

pub(super) static WORD: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?-u)[\w-]+").expect("the pattern is a valid constant"));

/// What precedes a value in `password: x`, `"password" => x`, `PASSWORD = x`, `<password>x` and `--password x`.
static LABEL: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(
        r#"(?-u)(\$?[\w.-]+)\\?["']?[ \t]*(?:=>|:=|[:=])[ \t]*|<(?:\w+:)?([\w.-]+)>|--([\w-]+) +"#,
    )
    .expect("the pattern is a valid constant")
});

/// The value of an `Authorization` header.
static SCHEME: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?-u)\b([Bb]earer|Basic|Token) +([\w.~+/|-]+=*)")
        .expect("the pattern is a valid constant")
});

const ID_WORDS: [&str; 7] = ["id", "ids", "pk", "uuid", "slug", "number", "code"];

pub(super) fn is_number(value: &str) -> bool {
    !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_digit())
}

pub(super) fn is_uuid(value: &str) -> bool {
    UUID.find(value).is_some_and(|found| found.len() == value.len())
}

/// Whether a value is too random to be equal to another by chance. `oauth2` and `createOrder` are not.
pub(super) fn is_generated(value: &str) -> bool {
    if value.contains('.') && value.parse::<f64>().is_ok() {
        return false;
    }
    let is_random = |word: &str| {
        let is_change = |pair: &&[u8]| {
            pair[0].is_ascii_digit() != pair[1].is_ascii_digit()
                || pair[0].is_ascii_uppercase() != pair[1].is_ascii_uppercase()
        };
        let changes = word.as_bytes().windows(2).filter(is_change).count();
        let has_digit = word.bytes().any(|byte| byte.is_ascii_digit());
        let is_long_hex = word.len() >= 12 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
        is_long_hex
            || word.len() >= 6
                && if has_digit {
                    changes >= 3
                } else {
                    changes * 5 >= word.len() * 2 && changes >= 6
                }
    };
    let is_token =
        value.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:+/=|~%".contains(&byte));
    is_uuid(value)
        || is_token
            && !value.contains("://")
            && value.split(|letter: char| !letter.is_ascii_alphanumeric()).any(is_random)
}

/// The id in a value such as `QRx7Kd+` or `eq.QRx7Kd`. Any other remainder may be the secret half of a token.
pub(super) fn inner_id(value: &str) -> Option<Match<'_>> {
    let id = WORD.find_iter(value).find(|word| is_generated(word.as_str()))?;
    let rest = [&value[..id.start()], &value[id.end()..]].concat();
    let is_affix = (1..=AFFIX_BYTES_MAX).contains(&rest.len())
        && rest.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_punctuation());
    is_affix.then_some(id)
}

/// Whether a value is one word with several numbers in it. A name such as `addressLine1` has at most one.
pub(super) fn is_random_word(value: &str) -> bool {
    let numbers = value.split(|letter: char| !letter.is_ascii_digit());
    WORD.find(value).is_some_and(|word| word.len() == value.len())
        && numbers.filter(|number| !number.is_empty()).count() > 1
}

/// The name of the id whose value follows a piece of GraphQL, such as `pay(orderId: "`.
pub(super) fn id_argument(before: &str) -> Option<&str> {
    let label = before.trim_end_matches([' ', '"']).strip_suffix(':')?;
    let name = label.rsplit(|letter: char| !letter.is_alphanumeric() && letter != '_').next()?;
    is_id(name).then_some(name)
}

pub(super) fn is_id(name: &str) -> bool {
    field_name::split(name).last().is_some_and(|word| ID_WORDS.contains(&word.as_str()))
}

/// Whether a client sends back the value that it has last read, for optimistic locking.
pub(super) fn is_version(name: &str) -> bool {
    let name = field_name::split(name).concat();
    ["version", "revision", "etag", "updatedat", "ifmatch"]
        .iter()
        .any(|ending| name.ends_with(ending))
}

pub(super) fn is_csrf(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    name == "_token"
        || ["csrf", "xsrf", "authenticity", "requestverification"]
            .iter()
            .any(|word| name.contains(word))
}

pub(super) fn is_credential(name: &str, value: &str) -> bool {
    !["", "on", "true", "false"].contains(&value) && field_name::may_be_credential(name, value)
}

/// The parts of a text that a label or their shape marks as credentials.
pub(super) fn credentials_within(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    for (name, value) in labelled_values(text) {
        let is_variable = value.starts_with('$') && text.contains(&format!("{value}:"));
        if !is_variable && is_credential(name, value) {
            found.push(value);
        }
    }
    for (whole, [scheme, token]) in SCHEME.captures_iter(text).map(|found| found.extract()) {
        // `Basic plan` is prose.
        let is_word = token.chars().skip(1).all(|letter| letter.is_lowercase() || letter == '.');
        if !is_word && token.len() >= SCHEME_TOKEN_BYTES_MIN || scheme == "Bearer" && whole == text
        {
            found.push(token);
        }
    }
    found.extend(
        text.split_whitespace().filter(|word| *word != text && may_be_credential("", word)),
    );
    found
}

/// Each name in a text that may be a credential's, with its value.
pub(super) fn labelled_values(text: &str) -> Vec<(&str, &str)> {
    let mut pairs = Vec::new();
    let mut position = 0;
    while let Some(found) = LABEL.captures_at(text, position) {
        let (label, [name]) = found.extract();
        let range = found.get(0).expect("a match has a range").range();
        position = range.end;
        // GraphQL declares a variable as `$password: String`.
        if name.starts_with('$') && label.contains(':') || !field_name::may_name_credential(name) {
            continue;
        }
        let before = text[..range.start].trim_end_matches([' ', '\t']);
        let starts_line = before.is_empty() || before.ends_with('\n');
        let value = value_after(label, &text[range.end..], starts_line);
        pairs.push((name, &text[range.end..][value.clone()]));
        position += value.end;
    }
    pairs
}

fn value_after(label: &str, rest: &str, starts_line: bool) -> Range<usize> {
    if let Some(quote) = ["\"", "'", "`", "\\\""].into_iter().find(|quote| rest.starts_with(quote))
    {
        let mut ends = rest.match_indices(quote).skip(1).map(|(end, _)| end);
        return quote.len()..ends.find(|end| !rest[..*end].ends_with('\\')).unwrap_or(rest.len());
    }
    if rest.starts_with(['{', '[']) {
        return 0..0;
    }
    let ends = if label.starts_with('<') {
        "<"
    } else if label.ends_with('=') {
        " \t\r\n&;\"'"
    } else if starts_line && !rest.starts_with('$') {
        "\r\n"
    } else {
        " \t\r\n\"',)}"
    };
    0..rest.split(|letter| ends.contains(letter)).next().unwrap_or_default().trim_end().len()
}

/// Whether a value without a known source is safer left out of the script, whatever its name.
pub(super) fn may_be_credential(name: &str, value: &str) -> bool {
    // A code of that length is a grant, as in OAuth.
    let is_code = || field_name::split(name).last().is_some_and(|word| word == "code");
    value.len() >= TOKEN_CHARS_MIN
        && is_generated(value)
        && (is_code() || !UUID.is_match(value) && (!is_id(name) || noun(name).as_deref() == Some("session")))
        // This names a function in a build of Next.js.
        && !name.eq_ignore_ascii_case("next-action")
        && !id_name::is_key(name)
}

/// Whether a value has enough digits in a row to be a reference, such as `ORD-48213`. A date is none.
pub(super) fn is_reference(value: &str) -> bool {
    let is_word = value.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    is_word
        && value.parse::<jiff::civil::Date>().is_err()
        && value.split(|letter: char| !letter.is_ascii_digit()).any(|digits| digits.len() >= 4)
}

/// Whether a route is named like one that takes a password.
pub(super) fn is_login(path: &str) -> bool {
    let path = field_name::split(path).concat();
    let words = ["login", "signin", "signup", "register", "auth", "session", "token", "users"];
    words.iter().any(|word| path.contains(word))
}

/// The thing that a name is about: `order` for `orders`, `orderId` and `item[order_ids][]`.
pub(super) fn noun(name: &str) -> Option<String> {
    let is_empty = |word: &str| {
        ID_WORDS.contains(&word) || ["data", "results", "result", "node", "edges"].contains(&word)
    };
    let word = field_name::split(name)
        .into_iter()
        .rfind(|word| !is_empty(word) && word.chars().all(char::is_alphabetic))?;
    Some(match word.strip_suffix("ies") {
        Some(stem) => format!("{stem}y"),
        None if word.ends_with("ss") => word,
        None if word.ends_with("sses") || word.ends_with("xes") => word[..word.len() - 2].into(),
        None => word.strip_suffix('s').unwrap_or(&word).into(),
    })
}

/// The noun of the last segment that is no id.
pub(super) fn noun_of_path(path: &str) -> Option<String> {
    let is_verb =
        |segment: &str| ["new", "create", "add", "edit", "update", "delete"].contains(&segment);
    path.rsplit('/').filter(|segment| !is_generated(segment) && !is_verb(segment)).find_map(noun)
}
